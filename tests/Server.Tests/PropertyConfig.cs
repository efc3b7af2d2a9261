using Coordination.Testing;
using FsCheck;

namespace Coordination.Server.Tests;

internal static class PropertyConfig
{
    /// <summary>Runs the cases that <see cref="TestSeed"/> selects. A failure prints the seed.</summary>
    public static Config Of(int cases) => Config.QuickThrowOnFailure.WithMaxTest(cases).WithQuietOnSuccess(true)
        .WithReplay(seed: (ulong)TestSeed.Value, gamma: 0x9E37_79B9_7F4A_7C15);
}
