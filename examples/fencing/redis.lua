-- SPDX-License-Identifier: Apache-2.0
-- Runs a command on one key, unless a higher fencing token has been seen. Redis runs a script atomically.
--   EVAL SCRIPT 2 FENCE KEY TOKEN COMMAND [ARGUMENT...]
-- Lua limits the command to about 8,000 arguments, and rounds an integer reply above 2^53.
local token, seen = ARGV[1], redis.call('GET', KEYS[1]) or ''
if not token:match('^[1-9]%d*$') then
	return redis.error_reply('ERR invalid fencing token; pass it as a string of digits')
end
-- Unlike tonumber(), this comparison also orders the tokens of one cached lock, which count by one.
if #token < #seen or (#token == #seen and token < seen) then
	return redis.error_reply('FENCED refused: a greater token than ' .. token .. ' has been seen')
end
redis.call('SET', KEYS[1], token)
return redis.call(ARGV[2], KEYS[2], unpack(ARGV, 3))
