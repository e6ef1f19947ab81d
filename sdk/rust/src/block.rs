//! Sixteen bytes that are examined together: with SIMD instructions in a guest, one by one elsewhere.
//!
//! Results are bit masks with the first byte's bit lowest.

use crate::bytes::Class;
pub(crate) use imp::Block;

#[cfg(target_feature = "simd128")]
mod imp {
    use super::Class;
    use core::arch::wasm32::*;

    #[derive(Clone, Copy)]
    pub struct Block(v128);

    impl Block {
        #[inline(always)]
        pub fn load(bytes: &[u8; 16]) -> Self {
            Block(unsafe { v128_load(bytes.as_ptr().cast()) }) // sixteen bytes are there
        }

        #[inline(always)]
        fn lanes<const N: usize>(self, class: Class<N>) -> v128 {
            let within = |(low, high)| u8x16_le(u8x16_sub(self.0, u8x16_splat(low)), u8x16_splat(high - low));
            class.iter().fold(u8x16_splat(0), |any, &range| v128_or(any, within(range)))
        }

        #[inline(always)]
        pub fn matches<const N: usize>(self, class: Class<N>) -> u32 {
            u8x16_bitmask(self.lanes(class)).into()
        }

        #[inline(always)]
        pub fn equal(self, other: Self) -> u32 {
            u8x16_bitmask(u8x16_eq(self.0, other.0)).into()
        }

        /// Whether four bytes begin at one of 32 places.
        #[inline(always)]
        pub fn has_four(bytes: &[u8; 35], part: [u8; 4]) -> bool {
            let wanted = u32x4_splat(u32::from_le_bytes(part));
            let block = Self::loader(bytes);
            let at = |start: usize| u32x4_eq(block(start).0, wanted);
            let from = |start: usize| v128_or(v128_or(at(start + 3), at(start + 2)), v128_or(at(start + 1), at(start)));
            u8x16_bitmask(v128_or(from(16), from(0))) != 0
        }

        #[inline(always)]
        pub fn matches_four<const N: usize>(bytes: &[u8; 64], class: Class<N>) -> u64 {
            let block = Self::loader(bytes);
            let quarter = |index: usize| block(16 * index).lanes(class);
            let (d, c, b, a) = (quarter(3), quarter(2), quarter(1), quarter(0));
            if u8x16_bitmask(v128_or(v128_or(d, c), v128_or(b, a))) == 0 {
                return 0;
            }
            let bits = |v| u64::from(u8x16_bitmask(v));
            bits(a) | bits(b) << 16 | bits(c) << 32 | bits(d) << 48
        }
    }
}

#[cfg(not(target_feature = "simd128"))]
mod imp {
    use super::Class;

    #[derive(Clone, Copy)]
    pub struct Block([u8; 16]);

    fn matches(bytes: &[u8], class: &[(u8, u8)]) -> u64 {
        let within = |c: &u8| class.iter().any(|(low, high)| (low..=high).contains(&c));
        bytes.iter().rev().fold(0, |bits, c| bits << 1 | u64::from(within(c)))
    }

    impl Block {
        pub fn load(bytes: &[u8; 16]) -> Self {
            Block(*bytes)
        }

        pub fn matches<const N: usize>(self, class: Class<N>) -> u32 {
            matches(&self.0, &class) as u32
        }

        pub fn equal(self, other: Self) -> u32 {
            self.0.iter().zip(other.0).rev().fold(0, |bits, (&a, b)| bits << 1 | u32::from(a == b))
        }

        pub fn has_four(bytes: &[u8; 35], part: [u8; 4]) -> bool {
            bytes.windows(4).any(|window| window == part)
        }

        pub fn matches_four<const N: usize>(bytes: &[u8; 64], class: Class<N>) -> u64 {
            matches(bytes, &class)
        }
    }
}

impl Block {
    /// Loads the first 48 bytes.
    #[inline(always)]
    pub fn load_three(bytes: &[u8]) -> [Self; 3] {
        let block = Self::loader(&bytes[..48]);
        [block(0), block(16), block(32)]
    }

    /// Returns a function that loads the block at an offset. The last byte is read first, so that its bounds check in the
    /// broker covers all blocks. The blocks' own loads must not be volatile, because LLVM splits those if they are unaligned.
    #[inline(always)]
    fn loader(bytes: &[u8]) -> impl Fn(usize) -> Self {
        unsafe { (&raw const bytes[bytes.len() - 1]).read_volatile() }; // the index has been checked
        #[inline(always)]
        |offset| Self::load(bytes[offset..].first_chunk().expect("the block lies within the bytes"))
    }
}
