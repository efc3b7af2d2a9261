namespace Coordination.Server.Slabs;

/// <summary>An entry of a <see cref="Slab{T}"/>. While its slot is free, one of its fields links to the next free slot.</summary>
internal interface ISlabEntry
{
    /// <summary>The next slot in the free list. It is unused while the slot is allocated, so it can share a field.</summary>
    int NextFree { get; set; }
}

/// <summary>An entry that a <see cref="SlabIndex{T}"/> can index.</summary>
internal interface IHashedEntry : ISlabEntry
{
    /// <summary>The hash of the entry's key. It must not change while the entry is in the index.</summary>
    uint Hash { get; }

    /// <summary>The next entry in the same bucket. Only the index writes it.</summary>
    int NextInBucket { get; set; }
}
