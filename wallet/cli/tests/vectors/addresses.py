"""From words to addresses in plain Python, apart from the code that it tests: BIP 39, BIP 32, policies, BIP 350. Prints `addresses.txt`."""

import hashlib
import hmac
from struct import pack

WORDS = "abandon " * 11 + "about"
HARDENED = 1 << 31
# The mainnet account m/86'/9740'/0'.
ACCOUNT = [86 + HARDENED, 9740 + HARDENED, HARDENED]

PRIME = 2**256 - 2**32 - 977
ORDER = 0xFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFEBAAEDCE6AF48A03BBFD25E8CD0364141
GENERATOR = (
    0x79BE667EF9DCBBAC55A06295CE870B07029BFCDB2DCE28D959F2815B16F81798,
    0x483ADA7726A3C4655DA4FBFC0E1108A8FD17B448A68554199C47D08FFB10D4B8,
)


def add(one, other):
    if one is None or other is None:
        return one or other
    if one[0] == other[0]:
        if one[1] != other[1]:
            return None
        slope = 3 * one[0] ** 2 * pow(2 * one[1], -1, PRIME)
    else:
        slope = (other[1] - one[1]) * pow(other[0] - one[0], -1, PRIME)
    x = (slope**2 - one[0] - other[0]) % PRIME
    return x, (slope * (one[0] - x) - one[1]) % PRIME


def public(secret):
    total, power = None, GENERATOR
    for bit in range(256):
        if secret >> bit & 1:
            total = add(total, power)
        power = add(power, power)
    return total


def derive(path):
    """The x coordinate of the public key at a path: a key as BIP 340 has it."""
    seed = hashlib.pbkdf2_hmac("sha512", WORDS.encode(), b"mnemonic", 2048)
    node = hmac.digest(b"Bitcoin seed", seed, "sha512")
    secret, chain = int.from_bytes(node[:32], "big"), node[32:]
    for number in path:
        x, y = public(secret)
        data = b"\0" + secret.to_bytes(32, "big") if number >= HARDENED else bytes([2 + y % 2]) + x.to_bytes(32, "big")
        node = hmac.digest(chain, data + pack(">I", number), "sha512")
        secret, chain = (int.from_bytes(node[:32], "big") + secret) % ORDER, node[32:]
    return public(secret)[0].to_bytes(32, "big")


def hash_policy(kind, fields):
    tag = hashlib.sha256(b"tallystick/policy").digest()
    return hashlib.sha256(tag * 2 + pack("<I", kind) + fields).digest()


def key(bytes_of_key):
    return hash_policy(0, bytes_of_key)


def both(one, other):
    return hash_policy(1, b"\x02" + pack("<Q", 2) + one + other)


def after(height):
    return hash_policy(3, pack("<I", height))


def older(blocks):
    return hash_policy(4, pack("<I", blocks))


def address(lock, prefix="tally"):
    alphabet = "qpzry9x8gf2tvdw0s3jn54khce6mua7l"
    digits = [0] + [int.from_bytes(lock, "big") << 4 >> at & 31 for at in range(255, -1, -5)]
    check = 1
    for value in [ord(c) >> 5 for c in prefix] + [0] + [ord(c) & 31 for c in prefix] + digits + [0] * 6:
        top, check = check >> 25, (check & 0x1FFFFFF) << 5 ^ value
        for bit, constant in enumerate([0x3B6A57B2, 0x26508E6D, 0x1EA119FA, 0x3D4233DD, 0x2A1462B3]):
            check ^= constant if top >> bit & 1 else 0
    check ^= 0x2BC830A3
    return prefix + "1" + "".join(alphabet[d] for d in digits + [check >> 5 * (5 - i) & 31 for i in range(6)])


def main():
    # BIP 86, "Test vectors": the internal key of m/86'/0'/0'/0/0.
    bitcoin = derive([86 + HARDENED, HARDENED, HARDENED, 0, 0]).hex()
    assert bitcoin == "cc8a4bc64d897bddc5fbc2f670f7a8ba0b386779106cf1223c6fc5d7cd6fc115"
    print("# what | key | address; printed by addresses.py")
    for row, index in [(0, 0), (0, 1), (1, 0), (2, 0)]:
        own = derive(ACCOUNT + [row, index])
        print(f"{row}/{index} | {own.hex()} | {address(key(own))}")
    own = derive(ACCOUNT + [2, 0])
    print(f"me and after(5) | {own.hex()} | {address(both(key(own), after(5)))}")
    print(f"a closed channel's rest | {own.hex()} | {address(both(key(own), older(1)))}")


main()
