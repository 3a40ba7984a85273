"""Runs one request of lexicon.ts. Reads JSON from stdin and prints JSON.

Lexicon's own CLI authenticates again for each record, and downloads the public suffix list to
guess the zone. Its Client class does the latter too, so this program loads the provider directly.
"""

import argparse
import contextlib
import json
import sys

try:
    from lexicon._private.discovery import find_providers, load_provider_module
    from lexicon.config import ConfigResolver
except ImportError as error:
    sys.exit(f"The peer's image has no usable Lexicon ({error}). Rebuild it, or use a hook.")

# These guess the provider, duplicate rfc2136, or cannot list records.
UNSUPPORTED = {"auto", "ddns", "duckdns"}

# Lexicon has no common name for a zone's apex, and a wrong one would hide the existing records.
APEX_PREFIXES = {
    "cloudflare": "",
    "digitalocean": "@.",
    "gandi": "@.",
    "linode4": "",
    "ovh": "",
    "powerdns": "",
    "route53": "",
}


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
    provider = provider_class(ConfigResolver().with_dict(settings))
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


def search(provider, target):
    """Returns the target's records, and the others that the provider's filter also matches."""
    name = name_for(provider, target["name"])
    own, others = [], []
    for record in provider.list_records(target["type"], name):
        has_name = provider._full_name(record["name"].lower()).lstrip(".") == name
        (own if has_name and record["type"] == target["type"] else others).append(record)
    return own, others


def apply_change(provider, change):
    kind, name = change["type"], name_for(provider, change["name"])
    own, others = search(provider, change)
    existing = [record for record in own if text_of(record) == change["value"]]
    result = True
    if change["action"] == "add" and not existing:
        result = provider.create_record(kind, name, change["value"])
    elif change["action"] == "remove" and existing:
        # An inexact filter would delete the others too. An ID is not always safe either: for Gandi,
        # it identifies all records of a name.
        identifier = existing[0]["id"] if others else None
        result = provider.delete_record(identifier, kind, name, existing[0]["content"])
    if result is False:
        sys.exit(f"The provider did not {change['action']} the {kind} record of {change['name']}.")


def run(request):
    provider = open_provider(request)
    try:
        for change in request.get("changes", []):
            apply_change(provider, change)
        return [
            [{"value": text_of(record), "ttl": record.get("ttl")} for record in search(provider, target)[0]]
            for target in request.get("read", [])
        ]
    finally:
        provider.cleanup()


try:
    with contextlib.redirect_stdout(sys.stderr):
        response = run(json.load(sys.stdin))
except Exception as error:
    sys.exit(f"{type(error).__name__}: {error}")
json.dump(response, sys.stdout)
