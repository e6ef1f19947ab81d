// Decoding of binary fetch responses (docs/http-api.md, "Multiple partitions"; docs/formats/record-batch.md).
import type * as api from "./api.gen.js";
import { ConsumedRecord, headerName, type Header } from "./records.js";

/** Positions in a batch. */
const field = { length: 8, epoch: 12, attributes: 21, baseTime: 27, maxTime: 35, count: 57, records: 61 };
const attribute = { codec: 0x07, logAppendTime: 0x08, control: 0x20 };

/** A partition in a fetch response. */
export type Progress = Pick<api.FetchedHead, "partition" | "next_offset" | "high_watermark">;

/** The result of a fetch. */
export interface Page {
  partitions: Progress[];
  records: ConsumedRecord[];
}

/**
 * Decodes the response to a fetch from `offsets`, by partition. Returns undefined if a partition failed, the response is
 * truncated, or a batch is compressed. The broker has verified the checksums.
 */
export function decodeFetch(body: ArrayBuffer, topic: string, offsets: ReadonlyMap<number, number>): Page | undefined {
  try {
    return new Decoder(body, topic).page(offsets);
  } catch {
    return undefined;
  }
}

/** Returns the record with its own buffers in place of views of a response. */
export function detach(r: ConsumedRecord): ConsumedRecord {
  const own = (bytes: Uint8Array | null) => (bytes?.byteOffset ? bytes.slice() : bytes);
  return new ConsumedRecord(r.topic, {
    partition: r.partition,
    offset: r.offset,
    timestamp: r.timestamp?.getTime() ?? null,
    key: own(r.key),
    value: own(r.value),
    headers: r.headers.map(([name, value]) => [name, own(value)]),
  });
}

class Decoder {
  private readonly view: DataView;
  private readonly records: ConsumedRecord[] = [];
  private at = 0;

  constructor(
    private readonly body: ArrayBuffer,
    private readonly topic: string,
  ) {
    this.view = new DataView(body);
  }

  page(offsets: ReadonlyMap<number, number>): Page {
    this.at = 4 + this.view.getUint32(0, true);
    const head = new TextDecoder().decode(this.body.slice(4, this.at));
    const { partitions } = JSON.parse(head) as { partitions: (Progress & { length: number; error?: object })[] };
    if (partitions.length !== offsets.size) throw new Error("a partition is missing");
    for (const { partition, length, error } of partitions) {
      const start = offsets.get(partition);
      if (error || start === undefined) throw new Error("a partition failed");
      for (const end = this.at + length; this.at < end; ) this.batch(partition, start);
    }
    if (this.at !== this.body.byteLength) throw new Error("the lengths do not match the response");
    return { partitions, records: this.records };
  }

  /** Collects the records of a batch from offset `start`. */
  private batch(partition: number, start: number): void {
    const { view, at } = this;
    const end = at + field.epoch + view.getUint32(at + field.length);
    const attributes = view.getUint16(at + field.attributes);
    if (!(attributes & attribute.control)) {
      if (attributes & attribute.codec) throw new Error("compressed batch");
      const baseOffset = Number(view.getBigInt64(at));
      const appendTime = attributes & attribute.logAppendTime;
      const time = Number(view.getBigInt64(at + (appendTime ? field.maxTime : field.baseTime)));
      this.at += field.records;
      for (let count = view.getInt32(at + field.count); count > 0; count--) {
        this.varint(); // the length
        this.at++; // the attributes
        const timeDelta = this.varint();
        const offset = baseOffset + this.varint();
        const key = this.bytes();
        const value = this.bytes();
        const headers = this.headers();
        if (offset < start) continue;
        const ms = appendTime ? time : time + timeDelta;
        const timestamp = ms === -1 ? null : ms;
        this.records.push(new ConsumedRecord(this.topic, { partition, offset, timestamp, key, value, headers }));
      }
    }
    this.at = end;
  }

  private headers(): Header[] {
    const headers: Header[] = [];
    for (let count = this.varint(); count > 0; count--) headers.push([headerName(this.bytes()), this.bytes()]);
    return headers;
  }

  /** Returns a view of the response. A copy would cost as much as all other work for the record. */
  private bytes(): Uint8Array | null {
    const size = this.varint();
    return size < 0 ? null : new Uint8Array(this.body, (this.at += size) - size, size);
  }

  /** Reads a zigzag varint of up to 49 bits, which a number represents exactly. */
  private varint(): number {
    const first = this.view.getUint8(this.at++);
    let magnitude = (first & 0x7f) >> 1;
    for (let byte = first, scale = 64; byte > 0x7f; scale *= 128) {
      if (scale > 2 ** 41) throw new Error("varint too large");
      byte = this.view.getUint8(this.at++);
      magnitude += (byte & 0x7f) * scale;
    }
    return first & 1 ? -1 - magnitude : magnitude;
  }
}
