namespace Coordination.Testing;

/// <summary>The one limit on how long a test waits for something that must happen.</summary>
public static class Hang
{
    /// <summary>Only a defect reaches this limit, however busy the machine is. It asserts nothing about speed.</summary>
    public static readonly TimeSpan Limit = TimeSpan.FromMinutes(3);
}
