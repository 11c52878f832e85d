/**
 * The beginning of a Tallystick node in TypeScript, for stage 1 of "Write your own node"
 * (docs/src/write-your-own-node.md): it makes the genesis block, shakes hands with everybody, and answers pings. The
 * rest is the exercise. `node.py` beside this file is a whole node.
 *
 *     npm install typescript @types/node
 *     npx tsc --strict --target es2023 --module nodenext --types node node.ts
 *     testnet examine --stage 1 -- node node.js {network} {port} {peers}
 *
 * With the network file of a real network, a port, and the address of one of its nodes on this machine, it joins.
 */
import { createHash, randomBytes } from "node:crypto";
import { readFileSync } from "node:fs";
import { type Socket, connect, createServer } from "node:net";

// 1. Bytes (encoding.md): integers have a fixed length and are little-endian; a list begins with its length.

function sha256d(data: Buffer): Buffer {
    const once = createHash("sha256").update(data).digest();
    return createHash("sha256").update(once).digest();
}

function number(value: number | bigint, size: number): Buffer {
    const bytes = Buffer.alloc(8);
    bytes.writeBigUInt64LE(BigInt(value));
    return bytes.subarray(0, size);
}

const u16 = (value: number): Buffer => number(value, 2);
const u32 = (value: number): Buffer => number(value, 4);
const u64 = (value: number | bigint): Buffer => number(value, 8);
const list = (items: Buffer[]): Buffer => Buffer.concat([u64(items.length), ...items]);
const bytes = (value: Buffer): Buffer => Buffer.concat([u64(value.length), value]);

/** Reads a message. A stranger may have written anything, so a value that is not there is an error. */
class Reader {
    private at = 0;
    constructor(private readonly data: Buffer) {}

    take(size: number): Buffer {
        if (size > this.data.length - this.at) throw new Error("the message ends too early");
        this.at += size;
        return this.data.subarray(this.at - size, this.at);
    }
    u32(): number {
        return this.take(4).readUInt32LE();
    }
    /** Text from a stranger, without what could confuse a terminal. */
    text(): string {
        return this.take(Number(this.take(8).readBigUInt64LE()))
            .toString("latin1")
            .replace(/[^ -~]/g, "?");
    }
}

// 2. The genesis block (networks.md), which names the network.

/** The fields of a network file that the genesis block needs. This reads no other TOML than such files. */
function readNetwork(path: string): { magic: number; genesis: Buffer } {
    const [head = "", ...allocations] = readFileSync(path, "utf8").split("[[allocations]]");
    const field = (part: string, name: string): string => {
        const value = new RegExp(`^${name} *= *("[^"]*"|[0-9a-fx_]+)`, "m").exec(part)?.[1];
        if (value === undefined) throw new Error(`${path} has no ${name}`);
        return value.startsWith('"') ? value.slice(1, -1) : value.replaceAll("_", "");
    };
    const outputs = allocations.map((part) =>
        Buffer.concat([u64(BigInt(field(part, "value"))), lockOf(field(part, "address"))]),
    );
    // A coinbase: version, no inputs, the outputs, and a memo that begins with the height.
    const memo = Buffer.concat([u64(0), Buffer.from(field(head, "genesis_message"))]);
    const coinbase = Buffer.concat([u32(1), list([]), list(outputs), bytes(memo)]);
    const [time, bits] = [Number(field(head, "genesis_time")), Number(field(head, "limit"))];
    const header = Buffer.concat([u32(0x20000000), Buffer.alloc(32), sha256d(coinbase), u32(time), u32(bits), u32(0)]);
    return { magic: Number(field(head, "magic")), genesis: sha256d(header) };
}

/** The lock in an address (spending.md): 5 bits a character, after the separator and the version. */
function lockOf(address: string): Buffer {
    const letters = [...address.slice(address.lastIndexOf("1") + 2, -6)];
    const bits = letters
        .map((letter) => "qpzry9x8gf2tvdw0s3jn54khce6mua7l".indexOf(letter).toString(2).padStart(5, "0"))
        .join("");
    return Buffer.from((bits.slice(0, 256).match(/.{8}/g) ?? []).map((byte) => Number.parseInt(byte, 2)));
}

// 3. Messages (peer-protocol.md).

/** The kinds that this program knows, by their numbers. All others are skipped: a newer node may send them. */
const Kind = { Version: 0, VersionAck: 1, Ping: 2, Pong: 3, Goodbye: 21 } as const;

const FRAME_HEADER_BYTES = 12;
const MOST_BYTES = 2 * 1024 * 1024;
/** Until the handshake is done, nobody needs long messages. */
const MOST_BYTES_OF_A_STRANGER = 1024;

const [path, ownPort = "0", peers = ""] = process.argv.slice(2);
if (path === undefined) throw new Error("usage: node node.js NETWORK_FILE PORT [HOST:PORT,HOST:PORT]");
const { magic, genesis } = readNetwork(path);

function frame(kind: number, ...fields: Buffer[]): Buffer {
    const payload = Buffer.concat([u32(kind), ...fields]);
    return Buffer.concat([u32(magic), u32(payload.length), sha256d(payload).subarray(0, 4), payload]);
}

/**
 * Protocol 1, no services, our clock, a nonce, our name, the port at which we listen, and a chain without height and
 * work.
 */
function version(): Buffer {
    const ours = [u32(1), u64(0), genesis, u64(Date.now()), randomBytes(8), bytes(Buffer.from("student-ts:1"))];
    return frame(Kind.Version, ...ours, u16(Number(ownPort)), u32(0), Buffer.alloc(32));
}

// 4. Connections. The caller speaks first.

function talk(socket: Socket, isCaller: boolean): void {
    let received: Buffer = Buffer.alloc(0);
    let isReady = false;
    const handle = (kind: number, message: Reader): void => {
        if (kind === Kind.Version) {
            message.take(4 + 8);
            const theirs = message.take(32);
            message.take(8 + 8);
            console.log(`a peer is ${message.text()}`);
            if (!isCaller) socket.write(version());
            if (!theirs.equals(genesis)) throw new Error("the peer is on another network");
            socket.write(frame(Kind.VersionAck));
        } else if (kind === Kind.VersionAck) {
            isReady = true;
        } else if (kind === Kind.Ping) {
            socket.write(frame(Kind.Pong, message.take(8)));
        } else if (kind === Kind.Goodbye) {
            console.log(`a peer hangs up: ${message.text()} ${message.text()}`);
        }
    };
    // TCP knows no messages: a frame may come in pieces, or several at once.
    const read = (): void => {
        while (received.length >= FRAME_HEADER_BYTES) {
            const length = received.readUInt32LE(4);
            if (received.readUInt32LE(0) !== magic) throw new Error("this is not a frame of our network");
            if (length > (isReady ? MOST_BYTES : MOST_BYTES_OF_A_STRANGER)) throw new Error("the frame is too long");
            if (received.length < FRAME_HEADER_BYTES + length) return;
            const payload = received.subarray(FRAME_HEADER_BYTES, FRAME_HEADER_BYTES + length);
            if (!sha256d(payload).subarray(0, 4).equals(received.subarray(8, 12))) throw new Error("a wrong checksum");
            received = received.subarray(FRAME_HEADER_BYTES + length);
            const message = new Reader(payload);
            handle(message.u32(), message);
        }
    };
    socket.on("data", (data: Buffer) => {
        received = Buffer.concat([received, data]);
        try {
            read();
        } catch (error) {
            const reason = error instanceof Error ? error.message : String(error);
            socket.end(frame(Kind.Goodbye, bytes(Buffer.alloc(0)), bytes(Buffer.from(reason))));
            socket.removeAllListeners("data").resume();
        }
    });
    socket.on("error", (error: Error) => console.log(error.message));
    if (isCaller) socket.write(version());
}

createServer((socket) => talk(socket, false)).listen(Number(ownPort), "127.0.0.1");
for (const peer of peers.split(",").filter((peer) => peer !== "")) {
    const [host, port] = [peer.slice(0, peer.lastIndexOf(":")), Number(peer.slice(peer.lastIndexOf(":") + 1))];
    const socket = connect(port, host, () => talk(socket, true));
    socket.on("error", (error: Error) => console.log(`${peer}: ${error.message}`));
}
