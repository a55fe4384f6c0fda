"""Finds English nouns by what they mean: starts a norn-server, stores the definitions of WordNet 3.0 (Princeton University; Debian's
wordnet-base) with a vector each, and asks for those nearest to a description. A text's vector is a weighted sum of its words' GloVe
vectors; an application would use an embedding model."""

import argparse
import array
import os
import re
import sys
import time
from collections.abc import Iterator
from typing import Any

import word_vectors

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.insert(0, os.path.join(ROOT, "ci", "process"))

from harness import Server  # noqa: E402

NOUNS = "/usr/share/wordnet/data.noun"
KINDS = {"05": "animal", "06": "artifact", "08": "body", "12": "feeling", "13": "food", "19": "phenomenon", "20": "plant"}
KNOWN_WORDS = 30_000
EXAMPLES = ("a tool for cutting wood", "a sweet frozen dessert", "a big cat with stripes", "fear of what will happen")


class Embedder:
    def __init__(self) -> None:
        # Frequent words say little about a text.
        self.words = {word: [x * rank / (rank + 300) for x in word_vectors.normalized(vector)]
                      for rank, (word, vector) in enumerate(word_vectors.read(KNOWN_WORDS).items())}

    def embed(self, text: str) -> bytes:
        """Returns the vector as FLOAT32 bytes; none if no word is known."""
        known = [self.words[word] for word in re.findall(r"[a-z]+", text.lower()) if word in self.words]
        return array.array("f", map(sum, zip(*known))).tobytes()


def definitions(embedder: Embedder) -> Iterator[tuple[str, str, str]]:
    """Yields the word, kind and definition of common nouns."""
    with open(NOUNS, encoding="utf-8") as file:
        for line in file:
            columns = line.split()
            if not line.startswith(" ") and columns[1] in KINDS and columns[4] in embedder.words:
                yield columns[4], KINDS[columns[1]], line.split("| ")[1].split('; "')[0].strip()


def fill(connection: Any, embedder: Embedder) -> int:
    connection.run("FT.CREATE", "nouns", "PREFIX", 1, "noun:", "SCHEMA", "kind", "TAG",
                   "meaning", "VECTOR", "HNSW", 6, "TYPE", "FLOAT32", "DIM", word_vectors.DIMENSIONS, "DISTANCE_METRIC", "COSINE")
    count = 0
    for count, (word, kind, text) in enumerate(definitions(embedder), 1):
        connection.run("HSET", f"noun:{count}", "word", word, "kind", kind, "text", text, "meaning", embedder.embed(f"{word} {text}"))
    return count


def show_nearest(connection: Any, vector: bytes, kind: str | None) -> None:
    query = (f"@kind:{{{kind}}}" if kind else "*") + "=>[KNN 3 @meaning $vector EF_RUNTIME 100 AS distance]"
    reply = connection.run("FT.SEARCH", "nouns", query, "PARAMS", 2, "vector", vector, "RETURN", 3, "distance", "word", "text")
    for fields in reply[2::2]:
        distance, word, text = (value.decode() for value in fields[1::2])
        print(f"  {float(distance):.3f}  {word}: {text}")


def main() -> None:
    parser = argparse.ArgumentParser(prog="ci/semantic_search", description=__doc__)
    parser.add_argument("descriptions", nargs="*", default=EXAMPLES, help="what to look for, each in quotes")
    parser.add_argument("--kind", choices=KINDS.values(), help="only nouns of this kind")
    parser.add_argument("--norn", default=os.path.join(ROOT, "build/release/norn-server"), help="the server to start")
    arguments = parser.parse_args()
    for path, remedy in ((arguments.norn, "build it with ci/start"), (NOUNS, "install Debian's wordnet-base")):
        if not os.path.exists(path):
            raise SystemExit(f"{path} is not there: {remedy}")
    embedder = Embedder()
    with Server({"save": ""}, path=os.path.abspath(arguments.norn)) as server, server.wire() as connection:
        began = time.monotonic()
        print(f"indexed {fill(connection, embedder)} definitions of WordNet in {time.monotonic() - began:.1f} s")
        for description in arguments.descriptions:
            print(description)
            if vector := embedder.embed(description):
                show_nearest(connection, vector, arguments.kind)
            else:
                print("  none of these words is known")


if __name__ == "__main__":
    main()
