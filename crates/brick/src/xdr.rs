//! The encoding of requests and replies (RFC 4506), with GlusterFS's dictionaries.

use uuid::Uuid;

use crate::file::STATUS_BYTES;
use crate::{Attributes, Error, Result};

const NUMBER_TYPE: u32 = 3;
const BYTES_TYPE: u32 = 6;
const ID_TYPE: u32 = 7;

/// A value in a dictionary.
#[derive(Clone, Copy)]
pub(crate) enum Value<'a> {
    Number(u64),
    Bytes(&'a [u8]),
    Id(Uuid),
}

#[derive(Default)]
pub(crate) struct Encoder(pub(crate) Vec<u8>);

pub(crate) fn encode() -> Encoder {
    Encoder::default()
}

impl Encoder {
    pub(crate) fn raw(mut self, bytes: &[u8]) -> Self {
        self.0.extend_from_slice(bytes);
        self
    }

    pub(crate) fn u32(self, number: u32) -> Self {
        self.raw(&number.to_be_bytes())
    }

    pub(crate) fn u64(self, number: u64) -> Self {
        self.raw(&number.to_be_bytes())
    }

    pub(crate) fn length(self, length: usize) -> Self {
        self.u32(length.try_into().expect("no request has gigabytes"))
    }

    pub(crate) fn id(self, id: Uuid) -> Self {
        self.raw(id.as_bytes())
    }

    pub(crate) fn opaque(self, bytes: &[u8]) -> Self {
        self.length(bytes.len()).raw(bytes).raw(&[0; 3][..bytes.len().wrapping_neg() % 4])
    }

    pub(crate) fn dictionary(self, pairs: &[(&[u8], Value<'_>)]) -> Self {
        let encoded = pairs.iter().fold(encode(), |encoded, (key, value)| {
            let encoded = encoded.opaque(&[key, &b"\0"[..]].concat());
            match *value {
                Value::Number(number) => encoded.u32(NUMBER_TYPE).u64(number),
                Value::Bytes(bytes) => encoded.u32(BYTES_TYPE).opaque(bytes),
                Value::Id(id) => encoded.u32(ID_TYPE).id(id),
            }
        });
        self.length(encoded.0.len()).length(pairs.len()).length(pairs.len()).raw(&encoded.0)
    }
}

pub(crate) struct Decoder {
    data: Vec<u8>,
    position: usize,
}

fn cut_off() -> Error {
    Error::Link("a brick has sent an incomplete reply".to_owned())
}

impl Decoder {
    pub(crate) fn new(data: Vec<u8>) -> Self {
        Self { data, position: 0 }
    }

    pub(crate) fn take(&mut self, length: usize) -> Result<&[u8]> {
        let bytes = self.data.get(self.position..).and_then(|rest| rest.get(..length)).ok_or_else(cut_off)?;
        self.position += length.next_multiple_of(4);
        Ok(bytes)
    }

    pub(crate) fn skip(&mut self, length: usize) -> Result<&mut Self> {
        self.take(length)?;
        Ok(self)
    }

    pub(crate) fn array<const N: usize>(&mut self) -> Result<[u8; N]> {
        self.take(N)?.try_into().map_err(|_| cut_off())
    }

    pub(crate) fn i32(&mut self) -> Result<i32> {
        self.array().map(i32::from_be_bytes)
    }

    pub(crate) fn u32(&mut self) -> Result<u32> {
        self.array().map(u32::from_be_bytes)
    }

    pub(crate) fn u64(&mut self) -> Result<u64> {
        self.array().map(u64::from_be_bytes)
    }

    pub(crate) fn opaque(&mut self) -> Result<&[u8]> {
        let length = self.u32()?;
        self.take(length as usize)
    }

    /// A number stays in its encoding.
    pub(crate) fn dictionary(&mut self) -> Result<Attributes> {
        let pair = |this: &mut Self| {
            let key = this.opaque()?;
            let key = key.strip_suffix(b"\0").unwrap_or(key).to_vec();
            let value = match this.u32()? {
                2..=4 => this.take(8),
                ID_TYPE => this.take(16),
                8 => this.take(STATUS_BYTES),
                9 => this.take(36),
                _ => this.opaque(),
            };
            Ok((key, value?.to_vec()))
        };
        (0..self.skip(8)?.u32()?).map(|_| pair(self)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_dictionary_comes_back_and_each_part_of_it_is_an_error() {
        let pairs = [(&b"a"[..], Value::Bytes(b"12345")), (b"id", Value::Id(Uuid::max())), (b"n", Value::Number(7))];
        let bytes = encode().dictionary(&pairs).0;
        let values: Vec<_> = Decoder::new(bytes.clone()).dictionary().unwrap().into_values().collect();
        assert_eq!(values, [&b"12345"[..], &[0xff; 16], &7_u64.to_be_bytes()]);
        assert!((0..bytes.len()).all(|length| Decoder::new(bytes[..length].to_vec()).dictionary().is_err()));
    }
}
