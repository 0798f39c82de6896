/* SPDX-License-Identifier: Apache-2.0 */
/* Draws the view model (model.h) with ncurses. It supports terminals of any size, with or without colour. */
#ifndef CLI_TOP_SCREEN_H
#define CLI_TOP_SCREEN_H

#include "cli/top/model.h"

/* 0, or an exit status after a message: this is no terminal, or one that ncurses does not know. */
int screen_begin(void);
void screen_end(void);

/* Notes in the model how many rows there was room for. */
void screen_draw(struct model *model);

#endif
