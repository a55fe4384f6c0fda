"""Seeded values that resemble each other as an application's do: a common form, with names, ids and times that differ."""

import json
import random
from collections.abc import Callable

Kind = Callable[[random.Random], bytes]

_SYLLABLES = "an ber co da el fin gar ho is jo ka lin mar no or pe ri son ta ul ver wi".split()
_WORDS = [first + second for first in _SYLLABLES for second in _SYLLABLES]
_PLACES = (("DE", "Europe/Berlin"), ("US", "America/New_York"), ("BR", "America/Sao_Paulo"), ("JP", "Asia/Tokyo"), ("IN", "Asia/Kolkata"))
_SYSTEMS = ("Windows NT 10.0; Win64; x64", "Macintosh; Intel Mac OS X 10_15_7", "X11; Linux x86_64", "Linux; Android 14")


def _text(rng: random.Random, words: int) -> str:
    return " ".join(rng.choices(_WORDS, k=words))


def _time(rng: random.Random) -> str:
    return f"2026-{rng.randint(1, 12):02}-{rng.randint(1, 28):02}T{rng.randrange(24):02}:{rng.randrange(60):02}:{rng.randrange(60):02}Z"


def account(rng: random.Random) -> bytes:
    """A JSON record of about 800 bytes."""
    name, (country, zone) = _text(rng, 2), rng.choice(_PLACES)
    return json.dumps({
        "account_id": rng.randbytes(16).hex(), "display_name": name.title(), "email": f"{name.replace(' ', '.')}@{_text(rng, 1)}.example",
        "email_verified": rng.random() < 0.9, "about": _text(rng, rng.randint(2, 14)), "registered_at": _time(rng),
        "phone": f"+{rng.randrange(10**11):011}", "two_factor_method": rng.choice(("none", "totp", "passkey")),
        "address": {"street": f"{_text(rng, 1).title()} Road {rng.randint(1, 300)}", "city": _text(rng, 1).title(),
                    "postal_code": f"{rng.randrange(100_000):05}", "country": country},
        "preferences": {"time_zone": zone, "theme": rng.choice(("light", "dark", "system")), "page_size": rng.choice((20, 50, 100))},
        "plan": rng.choice(("free", "team", "business")), "roles": rng.sample(("viewer", "editor", "billing", "owner"), rng.randint(1, 3)),
        "last_login": {"at": _time(rng), "ip": "10.%d.%d.%d" % tuple(rng.randbytes(3)),
                       "user_agent": f"Mozilla/5.0 ({rng.choice(_SYSTEMS)}) AppleWebKit/537.36 Chrome/{rng.randint(120, 150)}.0"},
        "invoices": [{"number": rng.randrange(10**7), "total_cents": rng.randrange(50_000), "paid": rng.random() < 0.8}
                     for _ in range(rng.randint(1, 5))]}, separators=(",", ":")).encode()


def fragment(rng: random.Random) -> bytes:
    """HTML of about 1,500 bytes."""
    return "".join(f'<article class="card card--teaser"><h3 class="card__title"><a href="/posts/{rng.randrange(10**6)}">{_text(rng, 3)}</a></h3>'
                   f'<p class="card__summary text-muted">{_text(rng, 8)}</p><footer class="card__footer"><time datetime="{_time(rng)}">'
                   '</time></footer></article>' for _ in range(rng.randint(3, 7))).encode()


def session(rng: random.Random) -> bytes:
    """A PHP session of about 250 bytes."""
    fields = {"csrf_token": rng.randbytes(12).hex(), "user_name": _text(rng, 2), "last_activity": _time(rng),
              "previous_url": f"https://shop.example/catalog/{_text(rng, 1)}", "guard": "App\\Security\\LoginFormAuthenticator"}
    return "".join(f'{name}|s:{len(value)}:"{value}";' for name, value in fields.items()).encode()


def noise(rng: random.Random) -> bytes:
    """800 bytes that do not compress."""
    return rng.randbytes(800)


def draw(kind: Kind, count: int, seed: int = 1) -> list[bytes]:
    rng = random.Random(seed)
    return [kind(rng) for _ in range(count)]
