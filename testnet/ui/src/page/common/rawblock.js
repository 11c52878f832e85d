// The bytes of a block that its hash depends on: the 80 bytes of the header, and a transaction. The encoding is the
// same as in the nodes (see the chapter on encoding), and so are the hashes.

import { fromHex, sha256d, toHex, toNumber } from "./sha256.js";

/** An amount and a lock. */
const OUTPUT_BYTES = 40;
/** A coinbase has a version, and a list of inputs that is empty. */
const COINBASE_OUTPUTS_AT = 12;

/** Hashes are shown with their bytes in reverse order, so that the zeros are at the start. */
const shown = (bytes) => toHex(bytes.slice().reverse());

/** The fields of a header. */
export function readHeader(hex) {
    const bytes = fromHex(hex);
    const view = new DataView(bytes.buffer);
    return {
        version: view.getUint32(0, true),
        prev: shown(bytes.slice(4, 36)),
        root: shown(bytes.slice(36, 68)),
        time: view.getUint32(68, true),
        bits: view.getUint32(72, true),
        nonce: view.getUint32(76, true),
    };
}

/** The target, which a hash must not exceed, from its compact form. */
function targetOf(bits) {
    const [exponent, mantissa] = [bits >>> 24, BigInt(bits & 0x7fffff)];
    return exponent >= 3 ? mantissa << BigInt(8 * (exponent - 3)) : mantissa >> BigInt(8 * (3 - exponent));
}

/**
 * A block in which an amount, the previous hash and the nonce can be changed. The amount is that of a payment, or the
 * reward if there is no payment.
 */
export class Draft {
    /**
     * @param {import("../page.js").RawBlock} raw
     * @param {number} height
     * @param {number} [wanted] The amount of the payment, if it is known. Other outputs of the payment are change.
     */
    constructor(raw, height, wanted) {
        this.original = raw.hash;
        this.height = height;
        this.header = fromHex(raw.header);
        this.coinbase = raw.coinbase;
        const payment = raw.payments?.[0];
        this.position = payment?.position ?? 0;
        this.txid = payment?.txid ?? null;
        this.branch = (payment ?? raw).branch.map((sibling) => sibling && fromHex(sibling));
        this.transaction = fromHex(payment?.transaction ?? raw.coinbase);
        this.view = new DataView(this.transaction.buffer);
        this.amountAt = this.find(payment?.outputs_at ?? COINBASE_OUTPUTS_AT, wanted);
        this.first = this.amount;
    }

    /** The place of the output with this amount, or of the first one. */
    find(outputsAt, wanted) {
        const count = Number(this.view.getBigUint64(outputsAt, true));
        const places = Array.from({ length: count }, (_, index) => outputsAt + 8 + OUTPUT_BYTES * index);
        return places.find((place) => Number(this.view.getBigUint64(place, true)) === wanted) ?? places[0];
    }

    get hash() {
        return shown(sha256d(this.header));
    }

    get prev() {
        return shown(this.header.slice(4, 36));
    }

    get nonce() {
        return new DataView(this.header.buffer).getUint32(76, true);
    }

    set nonce(nonce) {
        new DataView(this.header.buffer).setUint32(76, nonce, true);
    }

    get target() {
        return targetOf(new DataView(this.header.buffer).getUint32(72, true));
    }

    get hasWork() {
        return toNumber(sha256d(this.header)) <= this.target;
    }

    /** In notches. */
    get amount() {
        return this.view.getBigUint64(this.amountAt, true);
    }

    /**
     * Changes the amount. That changes the hash of the transaction, the Merkle root, and with it the hash of the block.
     */
    set amount(notches) {
        this.view.setBigUint64(this.amountAt, notches, true);
        let node = sha256d(this.transaction);
        this.branch.forEach((sibling, row) => {
            const isRight = (this.position >> row) & 1;
            const other = sibling ?? node;
            node = sha256d(Uint8Array.from(isRight ? [...other, ...node] : [...node, ...other]));
        });
        this.header.set(node, 36);
    }

    /** What the control `offer` needs. */
    get offer() {
        const transaction = toHex(this.transaction);
        const changed =
            this.position > 0
                ? { coinbase: this.coinbase, payments: [[this.position, transaction]] }
                : { coinbase: transaction };
        return { block: this.original, header: toHex(this.header), ...changed };
    }

    /** Changes the hash of the previous block. */
    follow(hash) {
        this.header.set(fromHex(hash).reverse(), 4);
    }
}
