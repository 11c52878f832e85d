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
        Signature::read().processor()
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

    /// A processor with two kinds of cores has the figures of the faster kind.
    fn processor(&self) -> Option<Processor> {
        const SKYLAKE: Processor = Processor { words: 4.0, avx2: 3.0, avx512: 2.0, sha: 1.0 / 3.0 };
        const ALDER_LAKE: Processor = Processor { words: 5.0, ..SKYLAKE };
        const ZEN_3: Processor = Processor { words: 4.0, avx2: 4.0, avx512: 2.0, sha: 1.0 };
        const ZEN_5: Processor = Processor { words: 6.0, avx2: 4.0, avx512: 4.0, sha: 0.5 };

        match (&self.maker, self.family, self.model) {
            // Skylake to Comet Lake, and Cannon Lake, with their Xeons.
            (b"Genu", 6, 78 | 85 | 94 | 102 | 142 | 158 | 165 | 166) => Some(SKYLAKE),
            // Ice Lake with its Xeons, Lakefield, Tiger Lake and Rocket Lake.
            (b"Genu", 6, 106 | 108 | 125 | 126 | 138 | 140 | 141 | 167) => Some(SKYLAKE),
            // Alder Lake, Raptor Lake and Meteor Lake.
            (b"Genu", 6, 151 | 154 | 170 | 172 | 183 | 186 | 191) => Some(ALDER_LAKE),
            // Sapphire Rapids and Emerald Rapids.
            (b"Genu", 6, 143 | 207) => Some(ALDER_LAKE),

            (b"Auth", ZEN_3_AND_4, _) => Some(ZEN_3),
            // These laptop models compute a vector of 512 bits in two halves.
            (b"Auth", 26, 0x20..=0x2f | 0x60..=0x6f) => Some(Processor { avx512: 2.0, ..ZEN_5 }),
            // The family's other models are Zen 6.
            (b"Auth", 26, 0x00..=0x1f | 0x40..=0x4f | 0x70..=0x7f | 0xd0..=0xd7) => Some(ZEN_5),

            _ => None,
        }
    }
}

#[cfg(all(test, target_arch = "x86_64"))]
mod tests {
    use super::Signature;

    #[test]
    fn the_processors_of_the_book_are_known() {
        let intel = |model| Signature { maker: *b"Genu", family: 6, model }.processor().map(|it| it.words);
        assert_eq!(intel(0x3d), None, "Broadwell");
        assert_eq!(intel(0x55), Some(4.0), "Skylake's Xeon");
        assert_eq!(intel(0xa7), Some(4.0), "Rocket Lake");
        assert_eq!(intel(0x97), Some(5.0), "Alder Lake");
        assert_eq!(intel(0xb7), Some(5.0), "Raptor Lake");
        assert_eq!(intel(0xcf), Some(5.0), "Emerald Rapids");

        let amd = |family, model| Signature { maker: *b"Auth", family, model }.processor().map(|it| it.avx512);
        assert_eq!(amd(23, 0x31), None, "Zen 2");
        assert_eq!(amd(25, 0x11), Some(2.0), "Zen 4");
        assert_eq!(amd(26, 0x02), Some(4.0), "Zen 5 in a server");
        assert_eq!(amd(26, 0x24), Some(2.0), "Zen 5 in a laptop");
        assert_eq!(amd(26, 0x50), None, "Zen 6");
    }
}
