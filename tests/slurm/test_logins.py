"""All tasks of a job log in at once, from one address."""

import json
import os
import time
from concurrent.futures import ThreadPoolExecutor

PASSWORD = os.urandom(12).hex()


def test_a_crowd_is_served(admin):
    tasks = 128 if os.environ.get("LONG") == "1" else 24
    admin.orlop("user", "add", "crowd", "--password-file=-", stdin=PASSWORD)
    with ThreadPoolExecutor(tasks) as pool:
        tokens = set(pool.map(lambda _: admin.orlop("login", "crowd", "--password-file=-", stdin=PASSWORD).stdout, range(tasks)))
    assert len(tokens) == tasks


def test_only_wrong_passwords_count_also_in_a_crowd(admin):
    admin.orlop("user", "add", "forgetful", "--password-file=-", stdin=PASSWORD)

    def log_in(password):
        """A slow node responds with 503 to a login that has waited for 10 seconds."""
        body = json.dumps({"password": password}).encode()
        statuses = (admin.wire().request("POST", "/v1/authn/users/forgetful", body)[0] for _ in range(30))
        return next(status for status in statuses if status != 503)

    with ThreadPoolExecutor(14) as pool:
        assert set(pool.map(log_in, [PASSWORD] * 14)) == {200}
        began = time.monotonic()
        statuses = [*pool.map(log_in, ["mistyped"] * 14), log_in(PASSWORD)]
    regained = (time.monotonic() - began) // 60
    assert 10 <= statuses.count(401) <= len(statuses) - statuses.count(429) <= 10 + regained, statuses
