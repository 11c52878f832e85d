//! The fewest cycles that a hash can take: its operations, divided by how many the processor does in a cycle. A kernel
//! that is close to its bound cannot be made much faster.

/// The operations of a part of the double hash, as counted by a test.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Operations {
    pub additions: u32,
    pub big_sigmas: u32,
    pub small_sigmas: u32,
    /// `choose` and `majority`.
    pub choices: u32,
}

/// The schedule of the header's second block, which versions share.
pub(crate) const SCHEDULE: Operations = Operations { additions: 157, big_sigmas: 0, small_sigmas: 76, choices: 0 };

/// The rest of a double hash.
pub(crate) const HASH: Operations = Operations { additions: 886, big_sigmas: 236, small_sigmas: 80, choices: 236 };

/// How many instructions of a kernel each kind of operation takes.
pub(crate) const WORDS: Operations = Operations { additions: 1, big_sigmas: 5, small_sigmas: 5, choices: 3 };
/// AVX2 has no rotation.
#[cfg(target_arch = "x86_64")]
pub(crate) const AVX2: Operations = Operations { additions: 1, big_sigmas: 11, small_sigmas: 9, choices: 3 };
/// AVX-512 has one instruction for any function of three words.
#[cfg(target_arch = "x86_64")]
pub(crate) const AVX512: Operations = Operations { additions: 1, big_sigmas: 4, small_sigmas: 4, choices: 1 };

/// Rounds 4 to 63 of the first hash and 0 to 61 of the second, two in each instruction.
#[cfg(target_arch = "x86_64")]
pub(crate) const SHA_INSTRUCTIONS: f64 = 61.0;

/// The instructions for one hash in each lane, with this many versions together.
pub(crate) fn instructions(costs: Operations, versions: usize) -> f64 {
    let of = |all: Operations| {
        let sigmas = all.big_sigmas * costs.big_sigmas + all.small_sigmas * costs.small_sigmas;
        f64::from(all.additions * costs.additions + sigmas + all.choices * costs.choices)
    };
    // The comparison with the target is one more.
    of(HASH) + 1.0 + of(SCHEDULE) / versions.max(1) as f64
}

/// The most instructions of each kind that a core begins in a cycle.
#[derive(Clone, Copy, Debug)]
#[cfg_attr(not(target_arch = "x86_64"), expect(dead_code, reason = "only processors of x86 are known"))]
pub(crate) struct Processor {
    pub words: f64,
    pub avx2: f64,
    pub avx512: f64,
    /// Each does two rounds.
    pub sha: f64,
}

impl Processor {
    /// `None` if this processor is not in the list.
    #[cfg(target_arch = "x86_64")]
    pub fn this() -> Option<Processor> {
        let Signature { maker, family, model } = Signature::read();
        let (words, avx2, avx512, sha) = match (&maker, family, model) {
            // Skylake to Tiger Lake, with their Xeons.
            (b"Genu", 6, 78 | 85 | 94 | 106 | 108 | 126 | 140..=142 | 158 | 165) => (4.0, 3.0, 2.0, 1.0 / 3.0),
            // Sapphire Rapids and Emerald Rapids.
            (b"Genu", 6, 143 | 207) => (5.0, 3.0, 2.0, 1.0 / 3.0),
            (b"Auth", ZEN_3_AND_4, _) => (4.0, 4.0, 2.0, 1.0),
            _ => return None,
        };
        Some(Processor { words, avx2, avx512, sha })
    }

    #[cfg(target_arch = "x86_64")]
    pub fn is_zen_3_or_4() -> bool {
        let signature = Signature::read();
        &signature.maker == b"Auth" && signature.family == ZEN_3_AND_4
    }

    #[cfg(not(target_arch = "x86_64"))]
    pub fn this() -> Option<Processor> {
        None
    }
}

/// One family of AMD's processors.
#[cfg(target_arch = "x86_64")]
const ZEN_3_AND_4: u32 = 25;

/// How a processor names itself.
#[cfg(target_arch = "x86_64")]
struct Signature {
    /// The first letters of the maker's name.
    maker: [u8; 4],
    family: u32,
    model: u32,
}

#[cfg(target_arch = "x86_64")]
impl Signature {
    fn read() -> Signature {
        use std::arch::x86_64::__cpuid;
        let bits = __cpuid(1).eax;
        Signature {
            maker: __cpuid(0).ebx.to_le_bytes(),
            family: (bits >> 8 & 0xf) + (bits >> 20 & 0xff),
            model: (bits >> 4 & 0xf) + (bits >> 12 & 0xf0),
        }
    }
}
