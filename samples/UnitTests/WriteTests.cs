using System.Text;
using Coordination.Client;
using Coordination.Recipes;
using NSubstitute;

namespace Samples.UnitTests;

/// <summary>Shows how to verify writes with NSubstitute.</summary>
public sealed class WriteTests
{
    [Fact]
    public async Task A_text_write_is_verified_through_SetAsync()
    {
        var client = Substitute.For<ICoordinationClient>();

        await client.CreateOrSetAsync("/a", "21");

        // CreateOrSetAsync is an extension method, so the substitute never sees it. NSubstitute.Analyzers reports an attempt to verify it.
        await client.Received().SetAsync("/a", Text("21"), null, Arg.Any<CancellationToken>());
        await client.DidNotReceive().SetAsync("/a", Text("19"), null, Arg.Any<CancellationToken>());
    }

    [Fact]
    public async Task The_configuration_writer_can_be_faked()
    {
        var writer = Substitute.For<IConfigurationWriter>();
        writer.SetAsync("Prices:Vat", "21").Returns(new ConfigurationCommit([], revision: 7));

        Assert.Equal(7, (await writer.SetAsync("Prices:Vat", "21")).Revision);

        await writer.Received().SetAsync("Prices:Vat", "21");
    }

    private static ReadOnlyMemory<byte> Text(string text) => Arg.Is<ReadOnlyMemory<byte>>(data => Encoding.UTF8.GetString(data.ToArray()) == text);
}
