using Coordination.Testing;

namespace Coordination.Server.Tests.Hosting.Ensemble;

public sealed class FormerMemberTests
{
    [Theory]
    [InlineData("standalone")]
    [InlineData("leader")]
    public async Task A_member_that_lists_no_other_voter_exits_unless_it_may_lead_alone(string mode)
    {
        await using ProcessEnsemble ensemble = await ProcessEnsemble.StartAsync(new(), CurrentTest.Cancellation);
        MemberProcess first = ensemble.Members[0];
        await Task.WhenAll(ensemble.Members.Select(static member => member.KillAsync()));
        string[] settings = await File.ReadAllLinesAsync(first.ConfigurationFile);
        string[] list = mode == "leader" ? ["standaloneEnabled=false", ensemble.Lines[0]] : [];
        await File.WriteAllLinesAsync(first.ConfigurationFile, [.. settings.Except(ensemble.Lines), .. list]);

        first.Start();
        await first.Process.WaitForExitAsync(CurrentTest.Cancellation).WaitAsync(Hang.Limit, CurrentTest.Cancellation);

        Assert.Equal(2, first.Process.ExitCode);
        Assert.Contains("refuses to serve alone", first.Process.Error, StringComparison.Ordinal);

        await first.KillAsync();
        await File.WriteAllTextAsync(Path.Combine(first.DataDirectory, "lead-alone"), "", CurrentTest.Cancellation);
        first.Start();

        await Eventually.HoldsAsync(async () => await first.ModeAsync() == mode, ensemble.ToString);
    }
}
