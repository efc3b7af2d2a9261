using Xunit;

namespace Coordination.Testing;

/// <summary>
/// Writes a test's statistics to the test output. If <see cref="Variable"/> names a file, also appends them to that file for
/// <c>eng/test-full.sh</c>.
/// </summary>
public static class TestReport
{
    public const string Variable = "COORDINATION_PROOF_REPORT";

    private static readonly Lock Gate = new();

    public static void Line(string text)
    {
        TestContext.Current.TestOutputHelper?.WriteLine(text);
        if (Environment.GetEnvironmentVariable(Variable) is not { Length: > 0 } file)
            return;

        lock (Gate)
            File.AppendAllText(file, text + Environment.NewLine);
    }
}
