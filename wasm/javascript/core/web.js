// TextEncoder, TextDecoder and crypto, as in browsers. web.c evaluates this file and passes the native functions.
// eslint-disable-next-line @typescript-eslint/no-unused-expressions
({ encode, decode, fillRandom }) => {
  const none = new Uint8Array(0);

  function bytesOf(source) {
    if (source instanceof Uint8Array) return source;
    if (ArrayBuffer.isView(source)) return new Uint8Array(source.buffer, source.byteOffset, source.byteLength);
    if (source instanceof ArrayBuffer || source instanceof SharedArrayBuffer) return new Uint8Array(source);
    throw new TypeError("the input must be an ArrayBuffer or a typed array, such as record.valueBytes");
  }

  class TextEncoder {
    get encoding() {
      return "utf-8";
    }

    encode(text = "") {
      return encode(`${text}`.toWellFormed());
    }

    encodeInto(text, destination) {
      const all = this.encode(text);
      let written = Math.min(all.length, destination.length);
      while (written < all.length && (all[written] & 0xc0) === 0x80) written--;
      const fitting = all.subarray(0, written);
      destination.set(fitting);
      return { read: written === all.length ? `${text}`.length : decode(fitting).length, written };
    }
  }

  // An encoding decodes bytes, to undefined if they are invalid and fatal is set. Its tail is the number of bytes at
  // the end that may belong to an incomplete character.
  const utf8 = {
    name: "utf-8",
    decode,
    tail(bytes) {
      for (let n = 1; n <= 3 && n <= bytes.length; n++) {
        const byte = bytes[bytes.length - n];
        if (byte >= 0xc0) return n < (byte >= 0xf0 ? 4 : byte >= 0xe0 ? 3 : 2) ? n : 0;
        if (byte < 0x80) break;
      }
      return 0;
    },
  };

  const utf16 = (name, high) => ({
    name,
    decode(bytes, fatal) {
      const units = [];
      for (let i = 0; i + 1 < bytes.length; i += 2) {
        units.push(String.fromCharCode((bytes[i + high] << 8) | bytes[i + 1 - high]));
      }
      if (this.tail(bytes) === 1) units.push("\ud800"); // half a unit is as invalid as half a pair
      const text = units.join("");
      return fatal && !text.isWellFormed() ? undefined : text.toWellFormed();
    },
    tail(bytes) {
      const odd = bytes.length % 2;
      return odd + ((bytes[bytes.length - odd - 2 + high] & 0xfc) === 0xd8 ? 2 : 0);
    },
  });

  const from128 = "€\x81‚ƒ„…†‡ˆ‰Š‹Œ\x8dŽ\x8f\x90‘’“”•–—˜™š›œ\x9džŸ";
  const windows1252 = {
    name: "windows-1252",
    decode: (bytes) => Array.from(bytes, (byte) => from128[byte - 128] ?? String.fromCharCode(byte)).join(""),
    tail: () => 0,
  };

  const encodings = new Map([
    ...["utf-8", "utf8", "unicode-1-1-utf-8"].map((label) => [label, utf8]),
    ...["utf-16le", "utf-16", "ucs-2"].map((label) => [label, utf16("utf-16le", 1)]),
    ["utf-16be", utf16("utf-16be", 0)],
    ...["windows-1252", "cp1252", "latin1", "iso-8859-1", "ascii", "us-ascii"].map((label) => [label, windows1252]),
  ]);

  class TextDecoder {
    #encoding;
    #pending = none;
    #begun = false;

    constructor(label = "utf-8", options) {
      this.#encoding = encodings.get(`${label}`.trim().toLowerCase());
      if (!this.#encoding) throw new RangeError(`unsupported encoding "${label}"; use utf-8, utf-16 or windows-1252`);
      this.encoding = this.#encoding.name;
      this.fatal = Boolean(options?.fatal);
      this.ignoreBOM = Boolean(options?.ignoreBOM);
    }

    decode(source = none, options) {
      let bytes = bytesOf(source);
      if (this.#pending.length > 0) {
        const joined = new Uint8Array(this.#pending.length + bytes.length);
        joined.set(this.#pending);
        joined.set(bytes, this.#pending.length);
        [bytes, this.#pending] = [joined, none];
      }
      const begun = this.#begun;
      this.#begun = false;
      if (options?.stream) {
        const end = bytes.length - this.#encoding.tail(bytes);
        [bytes, this.#pending, this.#begun] = [bytes.subarray(0, end), bytes.slice(end), begun || end > 0];
      }
      const text = this.#encoding.decode(bytes, this.fatal);
      if (text === undefined) throw new TypeError(`the input is not valid ${this.encoding}`);
      return !begun && !this.ignoreBOM && text[0] === "\ufeff" ? text.slice(1) : text;
    }
  }

  const crypto = {
    getRandomValues(array) {
      if (!ArrayBuffer.isView(array) || !/int/i.test(array[Symbol.toStringTag])) {
        throw new TypeError("getRandomValues needs a typed array of integers");
      }
      if (array.byteLength > 65536) throw new RangeError("getRandomValues fills at most 65536 bytes");
      fillRandom(bytesOf(array));
      return array;
    },

    randomUUID() {
      const bytes = new Uint8Array(16);
      fillRandom(bytes);
      bytes[6] = (bytes[6] & 0x0f) | 0x40;
      bytes[8] = (bytes[8] & 0x3f) | 0x80;
      const hex = bytes.toHex();
      return `${hex.slice(0, 8)}-${hex.slice(8, 12)}-${hex.slice(12, 16)}-${hex.slice(16, 20)}-${hex.slice(20)}`;
    },
  };

  return { TextEncoder, TextDecoder, crypto };
};
