// SHA-256 (FIPS 180-4). The browser's own function is asynchronous, which is too slow for the million hashes that a
// block needs.

/** The constants of SHA-256: FIPS 180-4 takes them from the fractional parts of the roots of the first primes. */
function constants(count, root) {
    const found = new Int32Array(count);
    let filled = 0;
    for (let candidate = 2; filled < count; candidate += 1) {
        let isPrime = true;
        for (let divisor = 2; divisor * divisor <= candidate && isPrime; divisor += 1)
            isPrime = candidate % divisor !== 0;
        if (isPrime) found[filled++] = fraction(BigInt(candidate), root);
    }
    return found;
}

/** The first 32 bits after the point of a number's square or cube root. They are exact. */
function fraction(value, root) {
    const power = BigInt(root);
    const wanted = value << (32n * power);
    let [low, high] = [0n, 1n << 40n];
    while (high - low > 1n) {
        const middle = (low + high) >> 1n;
        if (middle ** power <= wanted) low = middle;
        else high = middle;
    }
    return Number(low & 0xffffffffn) | 0;
}

const K = constants(64, 3);
const START = constants(8, 2);
const w = new Int32Array(64);

/** Mixes a message block into a state. Its 16 words are at the start of `w`. */
function compress(state) {
    for (let i = 16; i < 64; i += 1) {
        const x = w[i - 15];
        const y = w[i - 2];
        const low = ((x >>> 7) | (x << 25)) ^ ((x >>> 18) | (x << 14)) ^ (x >>> 3);
        const high = ((y >>> 17) | (y << 15)) ^ ((y >>> 19) | (y << 13)) ^ (y >>> 10);
        w[i] = (w[i - 16] + low + w[i - 7] + high) | 0;
    }
    // Written out, because this is the hot loop: destructuring would make it half as fast.
    let a = state[0];
    let b = state[1];
    let c = state[2];
    let d = state[3];
    let e = state[4];
    let f = state[5];
    let g = state[6];
    let h = state[7];
    for (let i = 0; i < 64; i += 1) {
        const sum1 = ((e >>> 6) | (e << 26)) ^ ((e >>> 11) | (e << 21)) ^ ((e >>> 25) | (e << 7));
        const one = (h + sum1 + ((e & f) ^ (~e & g)) + K[i] + w[i]) | 0;
        const sum0 = ((a >>> 2) | (a << 30)) ^ ((a >>> 13) | (a << 19)) ^ ((a >>> 22) | (a << 10));
        const two = (sum0 + ((a & b) ^ (a & c) ^ (b & c))) | 0;
        h = g;
        g = f;
        f = e;
        e = (d + one) | 0;
        d = c;
        c = b;
        b = a;
        a = (one + two) | 0;
    }
    state[0] += a;
    state[1] += b;
    state[2] += c;
    state[3] += d;
    state[4] += e;
    state[5] += f;
    state[6] += g;
    state[7] += h;
}

/** @param {Uint8Array} bytes */
export function sha256(bytes) {
    const padded = new Uint8Array(Math.ceil((bytes.length + 9) / 64) * 64);
    padded.set(bytes);
    padded[bytes.length] = 0x80;
    const view = new DataView(padded.buffer);
    view.setUint32(padded.length - 4, bytes.length * 8);
    const state = START.slice();
    for (let at = 0; at < padded.length; at += 64) {
        for (let i = 0; i < 16; i += 1) w[i] = view.getInt32(at + 4 * i);
        compress(state);
    }
    return toBytes(state);
}

/** SHA-256 of SHA-256: the hash of blocks and transactions. */
export const sha256d = (bytes) => sha256(sha256(bytes));

function toBytes(state) {
    const bytes = new Uint8Array(32);
    const view = new DataView(bytes.buffer);
    state.forEach((word, index) => view.setInt32(4 * index, word));
    return bytes;
}

/**
 * Tries nonces of a header until its hash is at most the target, or `tries` are done.
 * @param {Uint8Array} header 80 bytes
 * @param {bigint} target
 * @param {number} from The first nonce.
 * @param {number} tries
 * @returns {number | null} The nonce.
 */
export function search(header, target, from, tries) {
    const view = new DataView(header.buffer, header.byteOffset, 80);
    // The first 64 bytes do not contain the nonce, so they are mixed only once.
    const middle = START.slice();
    for (let i = 0; i < 16; i += 1) w[i] = view.getInt32(4 * i);
    compress(middle);
    const rest = Int32Array.of(view.getInt32(64), view.getInt32(68), view.getInt32(72));
    // The last word of the hash is the most significant part of the number. It is nearly always enough for the
    // decision.
    const most = Number(target >> 224n);
    const state = new Int32Array(8);
    for (let nonce = from; nonce < from + tries; nonce += 1) {
        w.fill(0, 0, 16);
        w.set(rest);
        w[3] = swap(nonce);
        w[4] = 0x80000000 | 0;
        w[15] = 640;
        state.set(middle);
        compress(state);
        w.set(state);
        w[8] = 0x80000000 | 0;
        w.fill(0, 9, 15);
        w[15] = 256;
        state.set(START);
        compress(state);
        if (swap(state[7]) >>> 0 <= most && toNumber(toBytes(state)) <= target) return nonce >>> 0;
    }
    return null;
}

const swap = (word) => ((word & 0xff) << 24) | ((word & 0xff00) << 8) | ((word >>> 8) & 0xff00) | (word >>> 24);

/** A hash as the number that is compared with the target. Its first byte is the least significant. */
export const toNumber = (bytes) => BigInt(`0x${toHex(bytes.slice().reverse())}`);

export const toHex = (bytes) => Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("");

/** @param {string} hex */
export const fromHex = (hex) => Uint8Array.from(hex.match(/../g) ?? [], (pair) => Number.parseInt(pair, 16));
