using System.Buffers;

namespace Coordination.Protocol.Tests.Quorum;

public sealed class ElectionHeartbeatTests
{
    private static readonly ElectionNotification Plain = new(PeerState.Leading, 3, new Zxid(7), 2, 1, 2, "version=0");

    [Fact]
    public void The_heartbeat_timeout_is_appended_after_the_standard_notification_bytes()
    {
        ElectionNotification extended = Plain with { HeartbeatTimeout = 1500 };
        Assert.Equal($"{Convert.ToHexString(Encode(Plain))}48425431000005DC", Convert.ToHexString(Encode(extended)));
        Assert.Equal(extended, ElectionNotification.Read(Encode(extended)));

        ElectionNotification both = extended with { Extension = "ensemble" };
        Assert.Equal(both, ElectionNotification.Read(Encode(both)));
    }

    [Theory]
    [InlineData("")]
    [InlineData("48425431")]
    [InlineData("48425431FFFFFFFF")]
    [InlineData("00000001000005DC")]
    public void Unrecognized_trailing_bytes_are_not_read_as_a_heartbeat_timeout(string trailer) =>
        Assert.Equal(Plain, ElectionNotification.Read([.. Encode(Plain), .. Convert.FromHexString(trailer)]));

    private static byte[] Encode(ElectionNotification notification)
    {
        ArrayBufferWriter<byte> bytes = new();
        JuteWriter writer = new(bytes);
        notification.Write(ref writer);
        writer.Flush();
        return bytes.WrittenSpan.ToArray();
    }
}
