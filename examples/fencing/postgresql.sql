-- SPDX-License-Identifier: Apache-2.0
-- Stores the highest fencing token seen for each lock. fence_admit() records a token, or fails if a higher one has been
-- seen. In both cases, other holders of the lock block in fence_admit() until the transaction ends.
CREATE TABLE fence (lock text PRIMARY KEY, token bigint NOT NULL);
CREATE PROCEDURE fence_admit(text, bigint) LANGUAGE plpgsql AS $$
BEGIN
	INSERT INTO fence AS seen VALUES ($1, $2) ON CONFLICT (lock) DO UPDATE SET token = $2 WHERE seen.token <= $2;
	IF NOT FOUND THEN
		RAISE 'refused: a greater token of % than % has been seen', $1, $2;
	END IF;
END $$;
