using System.Diagnostics;
using System.Globalization;
using Coordination.Server.Network;

namespace Coordination.Server.Tests.Network;

public sealed class DescriptorLimitTests
{
    /// <summary>The .NET runtime has already raised the limit (Native AOT would not), so the test first lowers it by one.</summary>
    [Fact]
    public async Task The_process_raises_its_descriptor_limit_to_the_hard_limit()
    {
        if (!OperatingSystem.IsLinux())
            return;

        int max = Read().Largest;
        using (var limit = Process.Start("prlimit", ["--pid", $"{Environment.ProcessId}", $"--nofile={max - 1}:"]))
            await limit.WaitForExitAsync(TestContext.Current.CancellationToken);
        int possible = DescriptorLimit.Within(0);
        Assert.Equal((max, max), Read());
        Assert.Equal(DescriptorLimit.Possible(max), possible);
    }

    private static (int Current, int Largest) Read()
    {
        string[] words = File.ReadLines("/proc/self/limits").Single(static line => line.StartsWith("Max open files", StringComparison.Ordinal))
            .Split(' ', StringSplitOptions.RemoveEmptyEntries);
        return (int.Parse(words[3], CultureInfo.InvariantCulture), int.Parse(words[4], CultureInfo.InvariantCulture));
    }
}
