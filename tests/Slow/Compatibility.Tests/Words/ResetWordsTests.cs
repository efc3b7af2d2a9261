namespace Coordination.Compatibility.Tests.Words;

/// <summary>The commands that reset statistics. They need their own servers, because they change the output of later commands.</summary>
public sealed class ResetWordsTests(WordServers servers) : IClassFixture<WordServers>
{
    [Fact]
    public async Task Both_servers_report_the_same_statistics_after_a_reset()
    {
        foreach (string word in (string[])["crst", "srst"])
            Assert.Equal(await servers.Theirs.AskPlainlyAsync(word), await servers.Ours.AskPlainlyAsync(word));
        Assert.Equal(
            FourLetterWordsTests.Sorted(FourLetterWordsTests.Uncounted(await servers.Theirs.AskPlainlyAsync("stat"))),
            FourLetterWordsTests.Sorted(FourLetterWordsTests.Uncounted(await servers.Ours.AskPlainlyAsync("stat"))));
        Assert.Equal(
            FourLetterWordsTests.Sorted(await servers.Theirs.AskPlainlyAsync("cons")),
            FourLetterWordsTests.Sorted(await servers.Ours.AskPlainlyAsync("cons")));
        Assert.Contains("lop=NA,", await servers.Ours.AskPlainlyAsync("cons"), StringComparison.Ordinal);
    }
}
