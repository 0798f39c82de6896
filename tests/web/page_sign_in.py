# SPDX-License-Identifier: Apache-2.0
"""Signing in to the status page with each kind of credential, and what remains when the credential is lost."""
import subprocess

from fixture import FOLDER
from identities import ISSUER, Authority, SigningKey, key_set, openssl, replace
from page_fixture import (Gateway, await_no_trace, await_shown, await_text, browser, cluster, enter_token, go_to, link,
                          lock, press, revoke_on_page, run, shown, signed_in, write_users)

SECRETS = "merger", "first job", "second job"


def start_jobs():
    for label in SECRETS[1:]:
        lock("merger", label)


def test_mistyped_token():
    token = cluster.bearer_token()
    with Gateway() as gateway:
        browser.open(gateway.url)
        for mistyped in f"“{token}”", "фисвуа0123456789":
            enter_token(mistyped)
            await_text("#ask", "unknown bearer token")
            assert browser.run("return sessionStorage.length") == 0
        enter_token(token)
        await_shown("#visitor", ["app · sign out"])


def test_sign_out():
    start_jobs()
    with signed_in(link("merger")):
        await_text("#lock", "first job")
        go_to(link("merger/2"))
        await_shown("#lock h2", ["merger/2"])
        browser.click("#visitor")
        await_text("#ask", "authentication required")
        await_no_trace(*SECRETS, cluster.bearer_token("operator"))
        browser.call("POST", "/back", {})
        await_no_trace(*SECRETS)


def test_removed_user():
    start_jobs()
    with signed_in(link("merger")):
        press("#lock", "Revoke")
        write_users(users=["app"])
        await_no_trace(*SECRETS, cluster.bearer_token("operator"))
        enter_token(cluster.bearer_token("app"))
        await_text(".row", "merger")


def test_first_request_fails():
    start_jobs()
    with signed_in(link("merger")):
        browser.devtools("Network.enable")
        browser.devtools("Network.setBlockedURLs", urls=["*/v1/visitor*"])
        browser.call("POST", "/refresh", {})
        await_text("#state", "retrying")
        browser.devtools("Network.setBlockedURLs", urls=[])
        await_shown("#visitor", ["operator · sign out"])
        await_text("#lock .actions", "Recall")


def test_jwt():
    key = SigningKey(FOLDER)
    replace("jwks", key_set(key))
    start_jobs()
    with Gateway(f"issuer = sso {ISSUER} jwks", "jwt = operator sso ann") as gateway:
        browser.open(f"{gateway.url}/{link('merger')}")
        enter_token(key.token("ann"))
        revoke_on_page("merger", "first job")
        await_text("#lock .people", "second job")
        expired = key.token("ann", -3600)
        browser.run("sessionStorage.setItem(sessionStorage.key(0), arguments[0])", expired)
        await_text("#ask", "expired")
        await_no_trace(*SECRETS, expired)

        enter_token(key.token("ann"))
        await_text(".row", "merger")
        replace("jwks", key_set(SigningKey(FOLDER)))
        await_text("#ask", "Sign in")
        await_no_trace(*SECRETS)


def test_certificate():
    ca, database = Authority(FOLDER), FOLDER / ".pki/nssdb"
    certificate, key = ca.issue("URI:spiffe://corp/people/ann")
    openssl("pkcs12", "-export", "-in", certificate, "-inkey", key, "-passout", "pass:", "-out", "ann.p12")
    subprocess.run(["pk12util", "-d", f"sql:{database}", "-i", "ann.p12", "-W", ""], check=True)
    replace("crl", ca.revoke())
    start_jobs()
    with Gateway("certificate = operator spiffe://corp/people/*",
                 options=[f"--https-ca={ca.certificate}", "--https-crl=crl"]) as gateway:
        browser.open(f"{gateway.url}/{link('merger')}")
        revoke_on_page("merger", "first job")
        assert shown("#visitor") == []
        await_text("#identity", "operator (spiffe://corp/people/ann)")
        replace("crl", ca.revoke(certificate))
        await_text("#state", "Not signed in")
        await_no_trace(*SECRETS)


run(globals())
