using System.Net;
using System.Net.Sockets;
using Coordination.Server.Network.Ensemble;
using Coordination.Testing;

namespace Coordination.Server.Tests.Network.Ensemble;

public sealed class PeerHostTests
{
    private static readonly IPAddress Own = IPAddress.Parse("192.0.2.1");
    private static readonly IPAddress Caller = IPAddress.Parse("192.0.2.2");

    private readonly PeerHost _host;
    private volatile SocketError _result;

    public PeerHostTests() => _host = new("zk1.test", _ => _result == SocketError.Success ? [Own] : throw new SocketException((int)_result));

    [Fact]
    public async Task Address_of_a_caller_is_used_only_while_lookups_fail()
    {
        await LookUpAsync(SocketError.HostNotFound);
        _host.CalledFrom(Caller);
        Assert.Empty(_host.Known.Addresses);
        Assert.Empty(await LookUpAsync(SocketError.HostNotFound));

        _result = SocketError.TryAgain;
        _host.CalledFrom(Caller);
        Assert.Equal([Caller], await LookUpAsync(SocketError.TryAgain));
        Assert.Empty(await LookUpAsync(SocketError.HostNotFound));
    }

    [Fact]
    public async Task Last_good_address_is_dropped_only_if_the_host_is_down_and_its_name_does_not_exist()
    {
        await LookUpAsync(SocketError.Success);
        Assert.Equal([Own], await LookUpAsync(SocketError.HostNotFound));
        await LookUpAsync(SocketError.TryAgain);
        _host.NotReached();
        Assert.Equal([Own], _host.Known.Addresses);
        Assert.Empty(await LookUpAsync(SocketError.HostNotFound));
    }

    [Fact]
    public async Task Only_a_fresh_answer_confirms_an_address()
    {
        Assert.Equal(HostMatch.Confirmed, await _host.MatchAsync(Own.MapToIPv6(), Cancellation));
        Assert.Equal(HostMatch.Elsewhere, await _host.MatchAsync(Caller, Cancellation));
        _result = SocketError.TryAgain;
        Assert.Equal(HostMatch.Unresolved, await _host.MatchAsync(Own, Cancellation));
    }

    private async Task<IReadOnlyList<IPAddress>> LookUpAsync(SocketError result)
    {
        _result = result;
        await _host.Refresh().Lookup.WaitAsync(Hang.Limit, Cancellation);
        return _host.Known.Addresses;
    }
}
