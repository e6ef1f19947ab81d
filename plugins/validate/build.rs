//! Schemas and values are walked by functions that call themselves, which takes more than the stack of the other plugins.

fn main() {
    println!("cargo:rerun-if-changed=build.rs");
    println!("cargo:rustc-link-arg=-zstack-size=1048576");
}
