// The broker's state and table functions. The compiler takes this file's name for the module that they are imported from.

export declare function state_get(key: usize, keyLen: u32, buf: usize, cap: u32): i32;
export declare function state_put(key: usize, keyLen: u32, value: usize, valueLen: u32, ttl: i64): void;
export declare function state_delete(key: usize, keyLen: u32): void;
export declare function state_range(from: usize, fromLen: u32, to: usize, toLen: u32, buf: usize, cap: u32): i32;
export declare function state_time(): i64;
export declare function timer_set(key: usize, keyLen: u32, at: i64): void;
export declare function timer_delete(key: usize, keyLen: u32, at: i64): void;
export declare function table_get(table: usize, tableLen: u32, key: usize, keyLen: u32, buf: usize, cap: u32): i32;
