-- SPDX-License-Identifier: Apache-2.0
-- Stores the highest fencing token seen for each lock. An update to a lower token fails.
CREATE TABLE fence (lock TEXT PRIMARY KEY NOT NULL, token INTEGER NOT NULL);
CREATE TRIGGER fence_admit BEFORE UPDATE ON fence WHEN NEW.token < OLD.token BEGIN
	SELECT RAISE(ROLLBACK, 'refused: a greater token of this lock has been seen');
END;
