// The encoding of moq-lite: QUIC varints, and strings and messages that start with their length.

export type Bytes = Uint8Array<ArrayBuffer>;

const maxSize = 32 << 20;

function varint(n: number): number[] {
  const size = [2 ** 6, 2 ** 14, 2 ** 30].filter((limit) => n >= limit).length;
  const bytes = Array.from({ length: 1 << size }, (_, i) => Math.floor(n / 256 ** i) % 256).reverse();
  return bytes.map((byte, i) => (i === 0 ? byte | (size << 6) : byte));
}

/** Encodes the first bytes of a request stream. */
export function encodeRequest(type: number, fields: (number | string)[]): Bytes {
  const sized = (bytes: number[]) => [...varint(bytes.length), ...bytes];
  const body = fields.flatMap((f) => (typeof f === "number" ? varint(f) : sized([...new TextEncoder().encode(f)])));
  return Uint8Array.of(type, ...sized(body));
}

/** Reads fields from a stream. Every method throws at the end of the stream. */
export class Reader {
  private readonly source: ReadableStreamDefaultReader<Uint8Array>;
  private rest: Uint8Array = new Uint8Array();

  /** @param received is called with the number of bytes that are read */
  constructor(
    stream: ReadableStream<Uint8Array>,
    private readonly received: (bytes: number) => void,
  ) {
    this.source = stream.getReader();
  }

  async number(): Promise<number> {
    const [first = 0] = await this.read(1);
    const more = await this.read((1 << (first >> 6)) - 1);
    return more.reduce((n, byte) => n * 256 + byte, first & 0x3f);
  }

  async signed(): Promise<number> {
    const n = await this.number();
    return n % 2 ? -(n + 1) / 2 : n / 2;
  }

  async sized(): Promise<Bytes> {
    const size = await this.number();
    if (size > maxSize) throw new Error("frame is too large");
    return this.read(size);
  }

  /** Releases the stream, so that the server may open another. */
  cancel(): void {
    this.source.cancel().catch(() => undefined);
  }

  private async read(size: number): Promise<Bytes> {
    const bytes = new Uint8Array(size);
    for (let filled = 0; filled < size;) {
      if (this.rest.length === 0) {
        const { value } = await this.source.read();
        if (!value) throw new Error("end of stream");
        this.rest = value;
      }
      const piece = this.rest.subarray(0, size - filled);
      bytes.set(piece, filled);
      filled += piece.length;
      this.received(piece.length);
      this.rest = this.rest.subarray(piece.length);
    }
    return bytes;
  }
}
