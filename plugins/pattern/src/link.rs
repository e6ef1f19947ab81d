//! The build script of the plugins that have patterns, and no part of this crate. They compile a pattern recursively,
//! within an expression that is itself nested, which takes more than the stack of the other plugins.

fn main() {
    println!("cargo:rerun-if-changed=../pattern/src/link.rs");
    println!("cargo:rustc-link-arg=-zstack-size=131072");
}
