namespace Coordination.Compatibility.Tests.FourLetter;

/// <summary>Tests <c>crst</c> and <c>srst</c> on separate servers, because resetting statistics would affect other tests.</summary>
public sealed class ResetCommandTests(CommandServers servers) : IClassFixture<CommandServers>
{
    [Fact]
    public async Task Apache_and_Coordination_report_the_same_statistics_after_a_statistics_reset()
    {
        foreach (string word in (string[])["crst", "srst"])
            Assert.Equal(await servers.Apache.SendMaskedAsync(word), await servers.Coordination.SendMaskedAsync(word));
        Assert.Equal(
            FourLetterWordsTests.Sorted(FourLetterWordsTests.Uncounted(await servers.Apache.SendMaskedAsync("stat"))),
            FourLetterWordsTests.Sorted(FourLetterWordsTests.Uncounted(await servers.Coordination.SendMaskedAsync("stat"))));
        Assert.Equal(
            FourLetterWordsTests.Sorted(await servers.Apache.SendMaskedAsync("cons")),
            FourLetterWordsTests.Sorted(await servers.Coordination.SendMaskedAsync("cons")));
        Assert.Contains("lop=NA,", await servers.Coordination.SendMaskedAsync("cons"), StringComparison.Ordinal);
    }
}
