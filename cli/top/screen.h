/* SPDX-License-Identifier: Apache-2.0 */
/* Draws the view model (model.h) with ncurses. It supports terminals of any size, with or without colour. */
#ifndef CLI_TOP_SCREEN_H
#define CLI_TOP_SCREEN_H

#include "cli/top/model.h"

/* Returns 0, or prints an error and returns an exit status if there is no terminal or ncurses does not support it. */
int screen_begin(void);
void screen_end(void);

/* Also stores in the model how many rows fit on the screen. */
void screen_draw(struct model *model);

#endif
