using Coordination.Testing;
using FsCheck;

namespace Coordination.Server.Tests;

internal static class PropertyConfig
{
    /// <summary>Checks the same cases on every run. Only the full scale draws a new seed, which a failure prints.</summary>
    public static Config Of(int cases)
    {
        Config config = Config.QuickThrowOnFailure.WithMaxTest(cases).WithQuietOnSuccess(true);
        return ProofScale.Of(0, 0, 1) == 1 ? config : config.WithReplay(seed: 1, gamma: 0x9E37_79B9_7F4A_7C15);
    }
}
