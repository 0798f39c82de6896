/* SPDX-License-Identifier: Apache-2.0 */
/* group-rule PORT GROUP PREFIX RIGHTS: sets an access rule for "anybody" in one group of a local node that runs release
 * 0.1.0-2. That release's library writes a rule to one group at a time, so this reproduces the state that an
 * interrupted client leaves. RIGHTS is a bit mask of enum lockd_right. Exits with status 0 if the group accepted the
 * rule. */
#include "lockd/status.h"
#include "raw_client.h"

#include <string.h>

int main(int argc, char **argv) {
	static char principal[] = "anybody";
	Client__Request request = CLIENT__REQUEST__INIT;
	Command__SetRule set_rule = COMMAND__SET_RULE__INIT;
	Record__Rule rule = RECORD__RULE__INIT;
	struct message sent, received;

	if (argc != 5 || strlen(argv[3]) > FRAME_BYTES_MAX / 2)
		return fprintf(stderr, "usage: group-rule PORT GROUP PREFIX RIGHTS\n"), 2;
	rule.prefix = (ProtobufCBinaryData){strlen(argv[3]), (uint8_t *)argv[3]};
	rule.principal = (ProtobufCBinaryData){strlen(principal), (uint8_t *)principal};
	rule.rights = (uint32_t)strtoul(argv[4], NULL, 10);
	set_rule.rule = &rule;
	request.group = (uint32_t)strtoul(argv[2], NULL, 10);
	request.body_case = CLIENT__REQUEST__BODY_SET_RULE;
	request.set_rule = &set_rule;

	size_t body_bytes = client__request__pack(&request, sent.bytes + FRAME_HEADER_BYTES);
	int fd = connect_to("127.0.0.1", argv[1]);

	frame_seal(FRAME_CLIENT, FRAME_REQUEST, 1, body_bytes, sent.bytes);
	sent.n = frame_bytes(FRAME_CLIENT, body_bytes);
	greet(fd);
	exchange(fd, &sent, FRAME_REPLY, &received);

	Client__Reply *reply = unpack(&received);
	bool accepted = reply->status == LOCKD_OK;

	client__reply__free_unpacked(reply, NULL);
	return accepted ? 0 : 1;
}
