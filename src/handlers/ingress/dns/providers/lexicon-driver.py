"""Runs one request of lexicon.ts. Reads JSON from stdin and prints JSON.

Lexicon's own CLI authenticates again for each record, and downloads the public suffix list to
guess the zone. Its Client class does the latter too, so this program loads the provider directly.
"""

import argparse
import contextlib
import json
import re
import sys
from typing import Any
from urllib.parse import quote, quote_plus

try:
    import requests
    from lexicon._private.discovery import find_providers, load_provider_module
    from lexicon.config import ConfigResolver
except ImportError as error:
    sys.exit(f"The peer's image has no usable Lexicon ({error}). Rebuild it with access to PyPI, or use a hook.")

# These guess the provider, duplicate rfc2136, or cannot list records.
UNSUPPORTED = {"auto", "ddns", "duckdns"}

# Lexicon has no common name for a zone's apex, and a wrong one would hide the existing records.
APEX_PREFIXES = {
    "cloudflare": "",
    "digitalocean": "@.",
    "gandi": "@.",
    "hetzner": "@.",
    "linode": "",
    "linode4": "",
    "ovh": "",
    "powerdns": "",
    "route53": "",
}

# A read lists these zones without a filter. Other providers may omit records from such a listing, or
# need a request per record. Most of them fetch the same URL for every name, which Traffic caches.
LISTED_WITHOUT_FILTER = {"cloudflare", "gandi", "hetzner", "route53"}

# Lexicon uses the default page sizes, which are 20 and 25.
PAGE_SIZES = {"digitalocean": 200, "hetzner": 50}

# The TTLs that Linode accepts, up to covey's maximum.
LINODE_TTLS = (30, 120, 300, 3600)

# Lexicon sends tokens of this length to dns.hetzner.com.
OLD_HETZNER_TOKEN_CHARS = 32

# `covey status` shows the last 500 characters of an error.
MAX_REASON_CHARS = 400
MIN_REDACTED_CHARS = 4

Json = dict[str, Any]


class Traffic:
    """Intercepts Lexicon's HTTP requests, because its interface hides the responses."""

    def __init__(self, provider_name: str) -> None:
        self.provider_name = provider_name
        self.last_response: requests.Response | None = None
        # The responses by URL, or None while caching is off.
        self.cache: dict[str, requests.Response] | None = None
        # The IDs of the records that Cloudflare proxies.
        self.proxied: set[str] = set()
        self.send_to_api = requests.Session.send
        requests.Session.send = lambda session, request, **options: self.send(session, request, options)

    def send(self, session: requests.Session, request: requests.PreparedRequest, options: Json) -> requests.Response:
        is_get = request.method == "GET"
        is_listing = is_get and re.search(r"/(records|rrsets|dns_records)(\?|$)", request.url)
        if is_listing and self.provider_name in PAGE_SIZES and "per_page=" not in request.url:
            request.prepare_url(request.url, {"per_page": PAGE_SIZES[self.provider_name]})
        cache = self.cache if self.cache is not None and is_get else {}
        key = f"{request.url} {request.body}"
        self.last_response = None
        response = cache[key] if key in cache else self.send_to_api(session, request, **options)
        self.last_response = response
        if response.ok:
            cache[key] = response
        if response.ok and is_listing and self.provider_name == "cloudflare":
            self.proxied.update(record["id"] for record in response.json()["result"] if record.get("proxied"))
        return response


class ChangeRejected(Exception):
    """Lexicon reported a failure without an HTTP error."""


def raise_route53_error(parsed: Json, **_: Any) -> None:
    """Lexicon only logs a rejected change, and reports a rejected removal as a success."""
    if "Error" in parsed:
        raise ChangeRejected(f"{parsed['Error'].get('Code')}: {parsed['Error'].get('Message')}")


def send_ttl_to_linode(provider: Any, ttl: int) -> None:
    """Lexicon sends a TTL of 0, which selects the zone's default of a day."""
    seconds = max((each for each in LINODE_TTLS if each <= ttl), default=LINODE_TTLS[0])
    post = provider._post
    provider._post = lambda url, data: post(url, data=data | {"ttl_sec": seconds})


def open_provider(request):
    name = request["provider"]
    supported = [each for each, usable in find_providers().items() if usable and each not in UNSUPPORTED]
    if name not in supported:
        sys.exit(f"Unknown provider {name}. Use rfc2136, hook or one of: {', '.join(supported)}.")
    provider_class = load_provider_module(name).Provider
    parser = argparse.ArgumentParser(add_help=False)
    provider_class.configure_parser(parser)
    options = {action.dest: action.default for action in parser._actions}
    given = {key.lower(): value for key, value in request["credentials"].items()}
    if not given or not given.keys() <= options.keys():
        sys.exit(f"The provider {name} accepts these credentials: {', '.join(options).upper()}.")
    settings = {"provider_name": name, "domain": request["zone"], "ttl": request.get("ttl"), name: options | given}
    if name == "hetzner" and len(given["auth_token"]) == OLD_HETZNER_TOKEN_CHARS:
        sys.exit("This token is for dns.hetzner.com, which Hetzner has retired. Create one in the Hetzner Console.")
    provider = provider_class(ConfigResolver().with_dict(settings))
    if name == "route53":
        provider.r53_client.meta.events.register("after-call.*.ChangeResourceRecordSets", raise_route53_error)
    if name in ("linode", "linode4") and "ttl" in request:
        send_ttl_to_linode(provider, request["ttl"])
    provider.authenticate()
    return provider


def name_for(provider, name):
    if name == provider.domain:
        if provider.provider_name not in APEX_PREFIXES:
            sys.exit(f"covey cannot manage {name} itself with this provider. Use names below it, or a hook.")
        return APEX_PREFIXES[provider.provider_name] + name
    # Route 53 lists a wildcard in octal, and Lexicon compares names literally.
    return name.replace("*", "\\052") if provider.provider_name == "route53" else name


def text_of(record):
    return str(record["content"]).strip('"')


def search(provider: Any, target: Json, listing: list[Json] | None = None) -> tuple[list[Json], list[Json]]:
    """Returns the target's records, and the others in the listing. The default is a filtered listing."""
    name = name_for(provider, target["name"])
    own, others = [], []
    for record in provider.list_records(target["type"], name) if listing is None else listing:
        has_name = provider._full_name(record["name"].lower()).lstrip(".") == name
        (own if has_name and record["type"] == target["type"] else others).append(record)
    return own, others


def set_hetzner_ttl(provider: Any, kind: str, name: str) -> bool:
    """Hetzner rejects a new record whose TTL differs from that of its set."""
    api = provider._hetzner_impl
    response = api._post(f"{api._rrset_url(name, kind)}/actions/change_ttl", {"ttl": api._get_ttl()})
    return api._wait_for_action(response["action"])


def apply_change(provider: Any, traffic: Traffic, change: Json) -> None:
    kind, name = change["type"], name_for(provider, change["name"])
    own, others = search(provider, change)
    # The proxy may have been turned on since the read that this change is based on.
    if any(record.get("id") in traffic.proxied for record in own):
        sys.exit(f"covey does not change {change['name']}, because Cloudflare proxies it.")
    existing = [record for record in own if text_of(record) == change["value"]]
    result = True
    if change["action"] == "add" and not existing:
        if provider.provider_name == "hetzner" and own and own[0]["ttl"] != change["ttl"]:
            result = set_hetzner_ttl(provider, kind, name)
        result = result and provider.create_record(kind, name, change["value"])
    elif change["action"] == "remove" and existing:
        # An inexact filter would delete the others too. An ID is not always safe either: for Gandi,
        # it identifies all records of a name.
        identifier = existing[0]["id"] if others else None
        result = provider.delete_record(identifier, kind, name, existing[0]["content"])
    if result is False:
        raise ChangeRejected(f"The provider did not {change['action']} the {kind} record of {change['name']}.")


def read_sets(provider: Any, traffic: Traffic, targets: list[Json]) -> list[list[Json]]:
    traffic.cache = {}
    listing = provider.list_records() if targets and provider.provider_name in LISTED_WITHOUT_FILTER else None
    return [
        [
            {"value": text_of(record), "ttl": record.get("ttl"), "isProxied": record.get("id") in traffic.proxied}
            for record in search(provider, target, listing)[0]
        ]
        for target in targets
    ]


def run(request: Json, traffic: Traffic) -> list[list[Json]]:
    provider = open_provider(request)
    try:
        for change in request.get("changes", []):
            apply_change(provider, traffic, change)
        return read_sets(provider, traffic, request.get("read", []))
    finally:
        provider.cleanup()


def reason_in(response: requests.Response, credentials: dict[str, str]) -> str:
    """Returns the start of the body. It is redacted first, because the cut could split a credential."""
    # A header can contain an encoded password, or a token that Lexicon got by logging in.
    headers = [
        str(value).split(" ")[-1]
        for name, value in response.request.headers.items()
        if re.search("auth|key|token|secret|cookie", name, re.IGNORECASE)
    ]
    text = response.text.replace("\\/", "/")
    for secret in sorted([*credentials.values(), *headers], key=len, reverse=True):
        if len(secret) >= MIN_REDACTED_CHARS:
            for form in (secret, json.dumps(secret)[1:-1], quote(secret, safe=""), quote_plus(secret)):
                text = text.replace(form, "[redacted]")
    printable = "".join(each if each.isprintable() else " " for each in text)
    return " ".join(printable.split())[:MAX_REASON_CHARS]


def main() -> None:
    request = json.load(sys.stdin)
    traffic = Traffic(request["provider"])
    try:
        with contextlib.redirect_stdout(sys.stderr):
            sets = run(request, traffic)
    except Exception as error:
        message = f"{type(error).__name__}: {error}"
        response = traffic.last_response
        if response is not None and (not response.ok or isinstance(error, ChangeRejected)):
            message += f"\nHTTP {response.status_code}: {reason_in(response, request['credentials'])}"
        sys.exit(message)
    json.dump(sets, sys.stdout)


main()
