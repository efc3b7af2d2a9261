namespace Coordination.Protocol.Tests;

public sealed class JuteTests
{
    [Fact]
    public void Integers_are_big_endian()
    {
        Assert.Equal("0102030405060708fffffffe", Written((ref JuteWriter writer) =>
        {
            writer.WriteInt64(0x0102030405060708);
            writer.WriteInt32(-2);
        }));
    }

    [Fact]
    public void A_null_string_buffer_or_vector_is_written_as_length_minus_one()
    {
        Assert.Equal("ffffffffffffffffffffffffffffffff", Written((ref JuteWriter writer) =>
        {
            writer.WriteString(null);
            writer.WriteBuffer((byte[]?)null);
            writer.WriteStrings(null);
            writer.WriteAcls(null);
        }));
    }

    [Fact]
    public void A_string_is_utf8_with_its_length_in_bytes() =>
        Assert.Equal("00000003e282ac", Written((ref JuteWriter writer) => writer.WriteString("\u20ac")));

    [Fact]
    public void Surrogate_pairs_as_Java_encodes_them_are_read_as_replacement_characters()
    {
        var reader = new JuteReader(Convert.FromHexString("00000006eda0bdedb880"));
        Assert.All(reader.ReadString()!, c => Assert.Equal('\ufffd', c));
    }

    [Theory]
    [InlineData("fffffffe", JuteError.NegativeLength)]
    [InlineData("80000000", JuteError.NegativeLength)]
    [InlineData("00000009", JuteError.Oversized)]
    [InlineData("7fffffff", JuteError.Oversized)]
    [InlineData("00000008", JuteError.Truncated)]
    [InlineData("000000", JuteError.Truncated)]
    internal void A_bad_length_is_reported_with_its_kind_and_offset(string hex, JuteError expected)
    {
        JuteFormatException exception = Assert.Throws<JuteFormatException>(() =>
        {
            var reader = new JuteReader(Convert.FromHexString(hex), maxLength: 8);
            reader.ReadBuffer();
        });
        Assert.Equal(expected, exception.Error);
        Assert.Equal(0, exception.Offset);
    }

    [Fact]
    public void A_vector_count_too_large_for_the_input_is_rejected_before_any_element_is_read()
    {
        JuteFormatException exception = Assert.Throws<JuteFormatException>(() =>
        {
            var reader = new JuteReader(Convert.FromHexString("0000000300000000" + "00000000"));
            reader.ReadStrings();
        });
        Assert.Equal(JuteError.Truncated, exception.Error);
    }

    [Theory]
    [InlineData("ffffffff", true)]
    [InlineData("fffffffe", false)]
    [InlineData("80000000", false)]
    public void A_vector_count_of_minus_one_is_read_as_null_and_other_negative_counts_as_empty(string hex, bool isNull)
    {
        var reader = new JuteReader(Convert.FromHexString(hex));
        string[]? strings = reader.ReadStrings();
        if (isNull)
            Assert.Null(strings);
        else
            Assert.Empty(strings!);
    }

    [Theory]
    [InlineData("00", false, false)]
    [InlineData("01", true, false)]
    [InlineData("02", true, true)]
    [InlineData("ff", true, true)]
    public void Any_nonzero_byte_is_read_as_true_and_a_byte_above_one_sets_SawOddBoolean(string hex, bool value, bool odd)
    {
        var reader = new JuteReader(Convert.FromHexString(hex));
        Assert.Equal(value, reader.ReadBoolean());
        Assert.Equal(odd, reader.SawOddBoolean);
    }

    [Fact]
    public void The_encoded_reply_to_a_failed_multi_matches_the_bytes_recorded_from_Apache()
    {
        const string hex = "ffffffff0000000000" + "00000000" + "ffffffff00ffffff99" + "ffffff99" + "ffffffff00fffffffe" + "fffffffe" + "ffffffff01ffffffff";
        MultiResponse response = Codec.Decode<MultiResponse>(Convert.FromHexString(hex));
        Assert.Equal([ErrorCode.Ok, ErrorCode.BadVersion, ErrorCode.RuntimeInconsistency], response.Results.Select(result => result.Error));
        Assert.Equal(hex, Convert.ToHexStringLower(Codec.Encode(response)));
    }

    [Theory]
    [InlineData(OpCode.Exists)]
    [InlineData(OpCode.Multi)]
    [InlineData(OpCode.Sync)]
    [InlineData((OpCode)999)]
    public void An_operation_that_is_not_allowed_in_a_multi_is_rejected(OpCode type)
    {
        byte[] bytes = [.. Codec.Encode(new MultiHeader(type, Done: false, -1)), .. Codec.Encode(new SyncRequest("/"))];
        Assert.Equal(JuteError.InvalidValue, Assert.Throws<JuteFormatException>(() => Codec.Decode<MultiRequest>(bytes)).Error);
    }

    [Fact]
    public void Reads_and_writes_in_one_multi_are_refused()
    {
        byte[] bytes = Codec.Encode(new MultiRequest([new(OpCode.Delete, "/a"), new(OpCode.GetData, "/a")]));
        Assert.Equal(JuteError.InvalidValue, Assert.Throws<JuteFormatException>(() => Codec.Decode<MultiRequest>(bytes)).Error);
    }

    private delegate void Writing(ref JuteWriter writer);

    private static string Written(Writing write)
    {
        using var buffer = new FrameBuffer(16);
        var writer = new JuteWriter(buffer);
        write(ref writer);
        writer.Flush();
        return Convert.ToHexStringLower(buffer.WrittenSpan);
    }
}
