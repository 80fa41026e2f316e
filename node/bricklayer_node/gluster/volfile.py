"""Reads the replica sets of a volume from the volfile that glusterd generates for its clients."""

from typing import NamedTuple


class Translator(NamedTuple):
    name: str
    options: dict[str, str]


class ReplicaSet(NamedTuple):
    replicate: Translator
    own: Translator
    peer: Translator


def replica_sets(text: str, own_host: str) -> list[ReplicaSet]:
    translators: dict[str, Translator] = {}
    sets, name, kind = [], "", ""
    for keyword, *words in filter(None, map(str.split, text.splitlines())):
        if keyword == "volume":
            name = words[0]
            translators[name] = Translator(name, {})
        elif keyword == "type":
            kind = words[0]
        elif keyword == "option":
            translators[name].options[words[0]] = " ".join(words[1:])
        elif keyword == "subvolumes" and kind == "cluster/replicate":
            own, peer = sorted((translators[it] for it in words), key=lambda it: it.options["remote-host"] != own_host)
            sets.append(ReplicaSet(translators[name], own, peer))
    return sets


def is_on(translator: Translator, option: str) -> bool:
    return translator.options.get(option, "off").lower() in ("1", "on", "yes", "true", "enable")
