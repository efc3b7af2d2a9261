namespace Coordination.Server.Network;

internal static class HomeDirectory
{
    /// <summary>
    /// Sets <c>HOME</c> for a user without an account, as in a container with an arbitrary user id. .NET cannot check any certificate unless it
    /// can name the user's certificate stores, which need not exist.
    /// </summary>
    public static void SetIfUnknown()
    {
        if (string.IsNullOrEmpty(Environment.GetEnvironmentVariable("HOME")) && Environment.UserName.Length == 0)
            Environment.SetEnvironmentVariable("HOME", "/nonexistent");
    }
}
